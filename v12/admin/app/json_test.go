package app

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
	"gostore/common/metrics"
)

// TestJSONFields fails if --json loses a field, or changes its type: scripts rely on both.
// Add new fields to the list, but never change a line.
func TestJSONFields(t *testing.T) {
	list, err := os.ReadFile("../../../tests/compat/testdata/admin-fields.txt")
	require.NoError(t, err)
	promised := strings.Split(strings.TrimSpace(string(list)), "\n")

	fields := slices.Concat(
		describeJSON("status .details", reflect.TypeFor[status.Report]()),
		describeJSON("at-risk .details", reflect.TypeFor[[]object]()),
		describeJSON("usage ", reflect.TypeFor[storeUsage]()),
		describeJSON("quota ", reflect.TypeFor[map[string]metrics.Quota]()),
		describeJSON("upgrade ", reflect.TypeFor[upgraded]()),
		describeJSON("recover ", reflect.TypeFor[outcome]()),
		describeJSON("rewind ", reflect.TypeFor[rewound]()),
		describeJSON("rewind .keys", reflect.TypeFor[[]rewoundKey]()),
		describeJSON("repair ", reflect.TypeFor[repaired]()),
		describeJSON("lock extend ", reflect.TypeFor[extended]()),
		describeJSON("lock extend .versions", reflect.TypeFor[[]extendedVersion]()),
	)
	assert.ElementsMatch(t, promised, fields)
}

// describeJSON returns the path and the type of each value that the JSON of typ can have.
func describeJSON(path string, typ reflect.Type) []string {
	if typ == reflect.TypeFor[time.Time]() {
		return []string{path + " time"}
	}

	switch typ.Kind() {
	case reflect.Pointer:
		return describeJSON(path, typ.Elem())
	case reflect.Slice:
		return describeJSON(path+"[]", typ.Elem())
	case reflect.Map:
		return describeJSON(path+".*", typ.Elem())
	case reflect.Struct:
		return describeFields(path, typ)
	case reflect.Int, reflect.Int64, reflect.Uint64:
		return []string{path + " integer"}
	default:
		return []string{path + " " + typ.Kind().String()}
	}
}

func describeFields(path string, typ reflect.Type) []string {
	var lines []string
	for _, field := range reflect.VisibleFields(typ) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != "" && name != "-" {
			lines = append(lines, describeJSON(path+"."+name, field.Type)...)
		}
	}
	return lines
}
