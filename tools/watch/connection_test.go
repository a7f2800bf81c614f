package watch

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
	"github.com/stretchr/testify/require"
)

// listen opens a stream, as a tab does.
func (p *Page) listen(t *testing.T) *websocket.Conn {
	t.Helper()
	socket, _, err := websocket.Dial(t.Context(), p.address()+"events/"+p.runID, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = socket.CloseNow() }) // it may be closed already

	socket.SetReadLimit(-1)
	return socket
}

// nextState returns the state in the next event that has one.
func nextState(ctx context.Context, t *testing.T, socket *websocket.Conn) (s state) {
	t.Helper()
	var value json.RawMessage
	var next event
	for next.Name != "state" {
		next = event{Value: &value}
		require.NoError(t, wsjson.Read(ctx, socket, &next))
	}

	require.NoError(t, json.Unmarshal(value, &s))
	return s
}

// TestWhoGetsTheStream checks that only this run's own page gets events. Browsers let any site open a WebSocket.
func TestWhoGetsTheStream(t *testing.T) {
	page, _ := openPage(t, nil)
	for _, test := range []struct {
		run, origin string
		want        int
	}{
		{page.runID, page.address(), http.StatusSwitchingProtocols},
		{"earlier", page.address(), http.StatusGone},
		{page.runID, "http://other.example", http.StatusForbidden},
		{page.runID, "http://localhost:1", http.StatusForbidden},
	} {
		options := &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {test.origin}}}
		socket, answer, err := websocket.Dial(t.Context(), page.address()+"events/"+test.run, options)
		require.NotNil(t, answer, "%v", err)
		require.Equal(t, test.want, answer.StatusCode, test)
		if err == nil {
			require.NoError(t, socket.CloseNow())
		}
	}
	require.NoError(t, page.Close())
}

// TestTokenStaysSecret checks that a tab without the token cannot learn it from the page or from GET /run.
func TestTokenStaysSecret(t *testing.T) {
	page, _ := openPage(t, nil)
	for _, path := range []string{"", "run"} {
		answer, err := http.Get(page.address() + path)
		require.NoError(t, err)
		body, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())

		require.Contains(t, string(body), page.runID)
		require.NotContains(t, string(body), page.token)
	}
	require.NoError(t, page.Close())
}
