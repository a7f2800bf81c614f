package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/console"
)

// TestBook types the commands that docs/book.md gives in place of those in the book. Each must succeed.
func TestBook(t *testing.T) {
	t.Parallel()
	skipOnDocker(t)
	for _, s := range page(t, "docs/book.md").Sections {
		if !strings.HasPrefix(s.Heading, "Chapter ") {
			continue
		}
		t.Run(s.Heading, func(t *testing.T) {
			chapter := "v" + strings.TrimPrefix(s.Heading, "Chapter ")
			ci.Only(t, chapter, "docs/book.md", "common/httpd", "tools/startup")
			t.Parallel()
			session, err := OpenSession("docs/book.md")
			require.NoError(t, err)
			defer func() { require.NoError(t, session.Close()) }()
			rows := s.Tables[0].Rows[1:]
			start := console.Step{Terminal: "1", Command: rows[0][1][0], Want: []string{chapter + " is running."}}
			require.NoError(t, session.Do(start))
			require.NoError(t, session.Do(console.Step{Command: `curl() { command curl -f "$@"; }`}))
			for _, row := range rows[1:] {
				command := "{ " + row[1][0] + "; } >/dev/null 2>&1 && echo good"
				require.NoError(t, session.Do(console.Step{Command: command, Want: []string{"good"}}))
			}
		})
	}
}
