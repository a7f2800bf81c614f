package elastic

import (
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// volatile is a file that loses unsynced bytes, as in a power cut.
type volatile struct{ seen, synced []byte }

func (v *volatile) ReadAt(p []byte, at int64) (int, error) {
	return strings.NewReader(string(v.seen)).ReadAt(p, at)
}
func (v *volatile) Truncate(size int64) error { v.seen = v.seen[:size]; return nil }
func (v *volatile) Name() string              { return "elastic.log" }
func (v *volatile) Close() error              { return nil }

func (v *volatile) WriteAt(p []byte, at int64) (int, error) {
	v.seen = append(v.seen[:at:at], p...)
	return len(p), nil
}

func (v *volatile) Sync() error {
	time.Sleep(time.Millisecond) // a response that does not wait would come first
	v.synced = append([]byte(nil), v.seen...)
	return nil
}

// TestAnswersAreOnDisk cuts the power after each response. The next request must see the effect.
func TestAnswersAreOnDisk(t *testing.T) {
	var disk []byte
	for _, step := range strings.Split(strings.TrimSpace(`
200 PUT /_index_template/i {"index_patterns":["i"],"allow_auto_create":false}
200 PUT /i {"aliases":{"m":{}},"mappings":{"dynamic":false}}
201 PUT /m/_doc/a?op_type=create {"name":"a"}
200 POST /i/_bulk {"create":{"_id":"b"}}\n{"name":"b"}\n
409 PUT /m/_doc/b?op_type=create {"name":"b"}
200 PUT /i/_doc/a?if_seq_no=0&if_primary_term=1 {"name":"c"}
200 POST /i/_bulk {"delete":{"_id":"b"}}\n
404 GET /m/_doc/b
201 PUT /m/_doc/b?op_type=create {"name":"b"}
200 PUT /m/_mapping {"properties":{"size":{"type":"long"}}}
400 PUT /m/_doc/d {"size":"d"}
200 PUT /i/_block/write
403 PUT /m/_doc/c {"name":"c"}
200 DELETE /i
404 PUT /i/_doc/c {"name":"c"}
201 PUT /m/_doc/torn {"name":"torn"}
404 GET /m/_doc/torn`), "\n") {
		words := append(strings.SplitN(step, " ", 4), "")
		if strings.HasPrefix(step, "404 GET /m/_doc/torn") {
			clear(disk[strings.LastIndex(string(disk), `"torn"`):])
		}
		f := &volatile{seen: disk}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		server, err := newServer(listener, f)
		require.NoError(t, err)
		answer, body := httptest.NewRecorder(), strings.NewReader(strings.ReplaceAll(words[3], `\n`, "\n"))
		server.http.Handler.ServeHTTP(answer, httptest.NewRequest(words[1], words[2], body))
		disk = f.synced
		require.Equal(t, words[0], answer.Result().Status[:3], step)
		require.NoError(t, server.Close())
	}
}
