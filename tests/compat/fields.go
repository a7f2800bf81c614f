package compat

import (
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// requireDocumentFields fails if the documents that fill has written lack a field of an earlier
// release. The saved stores do not notice every renamed field, because some matter only after a
// fault: without its fingerprint, a document with tags still looks valid. Add new fields to the
// list, but never change a line.
func (s store) requireDocumentFields() {
	list, err := os.ReadFile(filepath.Join(testdata, "document-fields.txt"))
	require.NoError(s.t, err)

	written := s.documentFields()
	for promised := range strings.FieldsSeq(string(list)) {
		assert.Contains(s.t, written, promised, "the documents have lost a field")
	}
}

// documentFields returns the paths of all fields in the index of the versions, such as ".name".
func (s store) documentFields() []string {
	refreshed := s.Send(s.t, http.MethodPost, s.IndexURL()+"/_refresh", nil)
	suite.RequireStatus(s.t, http.StatusOK, refreshed)

	header := http.Header{"Content-Type": {"application/json"}}
	found := s.SendWith(s.t, http.MethodPost, s.IndexURL()+"/_search", header, []byte(`{"size": 1000}`))
	suite.RequireStatus(s.t, http.StatusOK, found)

	var fields []string
	for _, path := range slices.Sorted(maps.Keys(jsonFacts(s.t, found.Body))) {
		if field, ok := strings.CutPrefix(path, ".hits.hits._source"); ok {
			fields = append(fields, field)
		}
	}
	return fields
}
