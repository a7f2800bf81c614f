package s3

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// Thousands of headers or parameters fit into 20 KiB. They must be refused before they are in memory.
func TestFormPartWithManyHeaders(t *testing.T) {
	for _, format := range []string{"\r\nh%d:", ";p%d=x"} {
		parameters := `name="x-ignore-me"`
		for i := range 2000 {
			parameters += fmt.Sprintf(format, i)
		}
		part := formPart(parameters, "")
		file := formFile("cat.png", "meow")

		for _, rest := range []string{part + file, file + part} {
			_, _, err := postForm(fieldsOfAlice() + rest + formEnd)
			require.True(t, hasCode(err, "MalformedPOSTRequest"), "%q: %v", format, err)
		}
	}
}

// The limit is for each header, and does not count what is in a value.
func TestFormWithManyLines(t *testing.T) {
	fields := strings.Repeat(formField("x-ignore-me", ""), 150)
	fields += formField("x-ignore-text", strings.Repeat(";\n", 3000))
	filename := strings.Repeat("cat;", 250)

	r, content, err := postForm(fieldsOfAlice() + fields + formFile(filename, "meow") + fields + formEnd)
	require.NoError(t, err)
	require.Equal(t, "alice/"+filename, r.key)
	require.Equal(t, "meow", content)
}

// Parsing deeply nested JSON takes megabytes of stack, so the signature comes first.
func TestFormPolicyOfStrangerIsNotParsed(t *testing.T) {
	nested := strings.Repeat("[", 7000) + strings.Repeat("]", 7000)
	fields := strings.Replace(fieldsOfAlice(), "POLICY", base64.StdEncoding.EncodeToString([]byte(nested)), 1)

	_, _, err := postForm(fields + formFile("cat.png", "meow") + formEnd)
	require.ErrorContains(t, err, "SignatureDoesNotMatch")
}

func TestFormFieldsMustNotTrickle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		_, err := trickleForm(formField("policy", ""), "slowly\r\n"+formFile("cat.png", "meow")+formEnd)

		require.Equal(t, fieldsTimeout, time.Since(start))
		require.Equal(t, http.StatusRequestTimeout, httpd.AsError(err).Status)
	})
}

func TestFormFileMayTrickle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := trickleForm(fieldsOfAlice()+formFile("cat.png", "meow"), "slowly\r\n"+formEnd)
		require.NoError(t, err)

		content, err := io.ReadAll(r.form.file)
		require.NoError(t, err)
		require.Equal(t, "meow\r\nslowly", string(content))
	})
}

// A refusal stays in memory until the client has sent its body, and XML makes five bytes of each &.
func TestRefusalOfLongPathIsShort(t *testing.T) {
	bucket := strings.Repeat("&", 30000)
	sent := httptest.NewRequest(http.MethodGet, "/"+bucket, nil)

	err := toXMLError(sent, refuse("NoSuchBucket", "there is no bucket %s", bucket))
	require.Less(t, len(httpd.AsError(err).Body), 12<<10)
}

// fieldsOfAlice returns fields that postForm accepts.
func fieldsOfAlice() string {
	return formField("AWSAccessKeyId", "alice") + formField("signature", "SIGV2") + formField("policy", "POLICY") +
		formField("key", "alice/${filename}") + formField("Content-Type", "image/png")
}

// trickleForm reads the fields of a form that begins fast, and goes on slowly.
func trickleForm(fast, slow string) (*request, error) {
	client := &tricklingClient{ResponseWriter: httptest.NewRecorder(), rest: strings.NewReader(slow)}
	sent := httptest.NewRequest(http.MethodPost, "/photos", io.MultiReader(strings.NewReader(fast), client))
	sent.Header.Set("Content-Type", "multipart/form-data; boundary=boundary")

	r := &request{Request: sent, began: time.Now(), bucket: "photos"}
	return r, r.readForm(client)
}

// tricklingClient pauses before each byte, on a fake clock, for almost as long as it may.
type tricklingClient struct {
	http.ResponseWriter
	rest     io.Reader
	deadline time.Time
}

func (c *tricklingClient) SetReadDeadline(deadline time.Time) error {
	c.deadline = deadline
	return nil
}

func (c *tricklingClient) Read(p []byte) (int, error) {
	select {
	case <-time.After(stallTimeout - time.Second):
		return c.rest.Read(p[:1])
	case <-time.After(time.Until(c.deadline)):
		return 0, os.ErrDeadlineExceeded
	}
}
