package compat

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// facts are values by name. A field of XML or JSON has its path as its name, such as ".Part.ETag".
// In this form a comparison can ignore what a later release has added.
type facts map[string]string

// separator is between the values of a name that occurs several times, as in a list.
const separator = " | "

func (f facts) add(name, value string) {
	if earlier, ok := f[name]; ok {
		value = earlier + separator + value
	}
	f[name] = value
}

// limitedTo returns those facts whose names old has too.
func (f facts) limitedTo(old facts) facts {
	limited := facts{}
	for name := range old {
		if value, ok := f[name]; ok {
			limited[name] = value
		}
	}
	return limited
}

// withoutLastMarkers removes the marker that 1.x sent on the last page of parts. It made some clients
// ask for the next page forever.
func (f facts) withoutLastMarkers() facts {
	kept := maps.Clone(f)
	for _, list := range []string{"", ".ObjectParts"} {
		if f[list+".IsTruncated"] == "false" {
			delete(kept, list+".NextPartNumberMarker")
		}
	}
	return kept
}

// responseFacts returns what a client may rely on. Of an error, that is only the status and the code.
func responseFacts(t *testing.T, got suite.Answer) facts {
	contentType := got.Header.Get("Content-Type")

	found := facts{}
	switch {
	case got.Status >= http.StatusBadRequest:
		if strings.Contains(contentType, "xml") {
			found[".Code"] = xmlFacts(t, got.Body)[".Code"]
		}
	case strings.Contains(contentType, "xml"):
		found = xmlFacts(t, got.Body)
	case strings.Contains(contentType, "json"):
		found = jsonFacts(t, got.Body)
	default:
		found = objectFacts(got)
	}

	found["status"] = strconv.Itoa(got.Status)
	found.trimDecimals("X-Amz-Object-Lock-Retain-Until-Date")
	found.trimDecimals(".RetainUntilDate")
	return found
}

// trimDecimals writes a date without trailing zeros, as 1.2 did. Only the time must stay the same.
func (f facts) trimDecimals(name string) {
	if date, err := time.Parse(time.RFC3339, f[name]); err == nil {
		f[name] = date.Format(time.RFC3339Nano)
	}
}

// objectFacts returns the hash of the body, and the headers that are the same in every response.
func objectFacts(got suite.Answer) facts {
	found := facts{"sha256": digest(got.Body)}
	for name := range got.Header {
		if name != "Date" && !strings.HasSuffix(name, "Request-Id") {
			found[name] = got.Header.Get(name)
		}
	}
	return found
}

// element is any element of XML.
type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

func xmlFacts(t *testing.T, body []byte) facts {
	var root element
	require.NoError(t, xml.Unmarshal(body, &root))

	found := facts{}
	found.addXML("", root)
	return found
}

func (f facts) addXML(path string, parent element) {
	if len(parent.Children) == 0 {
		f.add(path, parent.Text)
	}
	for _, child := range parent.Children {
		f.addXML(path+"."+child.XMLName.Local, child)
	}
}

// jsonFacts returns the facts of a sequence of JSON values.
func jsonFacts(t *testing.T, body []byte) facts {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()

	found := facts{}
	for decoder.More() {
		var value any
		require.NoError(t, decoder.Decode(&value))
		found.addJSON("", value)
	}
	return found
}

func (f facts) addJSON(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			f.addJSON(path+"."+name, field)
		}
	case []any:
		if len(value) == 0 {
			f.add(path, "")
		}
		for _, item := range value {
			f.addJSON(path, item)
		}
	default:
		f.add(path, fmt.Sprint(value))
	}
}

// settings returns the settings and flags that -help lists for each service, with their defaults.
func (s store) settings() facts {
	settingOrFlag := regexp.MustCompile(`(?m)^  (\S+)(?: \((.*)\))?$`)

	found := facts{}
	for name, process := range map[string]*cluster.Process{
		"apiservice":  s.Cluster.API[0],
		"dataservice": s.Cluster.Data[0],
		"maintenance": s.Cluster.Maintenance,
	} {
		help, err := process.Cmd(s.t.Context(), "-help").Output()
		require.NoError(s.t, err)

		for _, match := range settingOrFlag.FindAllStringSubmatch(string(help), -1) {
			found[name+" "+match[1]] = match[2]
		}
	}
	return found
}
