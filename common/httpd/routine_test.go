package httpd

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlySuccessfulPollsAreRoutine(t *testing.T) {
	broken := Handler(func(http.ResponseWriter, *http.Request) error { return errors.New("the disk broke") })
	cut := Handler(func(w http.ResponseWriter, _ *http.Request) error {
		w.WriteHeader(http.StatusOK)
		return errors.New("the list broke off")
	})
	server := start(t, Routes{
		"fine":   Routine(respondWith("1"), http.MethodGet),
		"cut":    Routine(cut, http.MethodPost),
		"broken": Routine(broken, http.MethodGet),
	})

	server.do(t, "GET", "/fine/", nil)
	server.do(t, "PATCH", "/fine/", nil)
	require.Equal(t, "PATCH", server.nextLogLine(t, "request")["method"])

	server.do(t, "GET", "/broken/", nil)
	require.Equal(t, "the disk broke", server.nextLogLine(t, "request")["error"])

	_, err := http.Post("http://"+server.address+"/cut/", "", nil)
	require.Error(t, err)
	require.Equal(t, "the list broke off", server.nextLogLine(t, "request")["error"])

	server.stopAndWait(t)
	require.Empty(t, server.log)
}
