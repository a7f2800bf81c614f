//go:build docker

package docker_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/stack/docker"
)

// childVariable makes TestPull call Start. testcontainers reads its settings once in each process.
const childVariable = "TEST_PULL_CHILD"

// TestPull uses a mirror of Docker Hub that needs a login. The engine must be asked for the
// mirror's image, with the password. That pull fails, and Start must not wait for the other one.
func TestPull(t *testing.T) {
	if os.Getenv(childVariable) != "" {
		_, err := docker.Start(t.Context(), docker.Options{Label: label()})
		require.ErrorContains(t, err, "the mirror is down")
		require.NotContains(t, err.Error(), "\n")
		return
	}

	var e engine
	server := httptest.NewServer(&e)
	defer server.Close()

	dir := t.TempDir()
	login := base64.StdEncoding.EncodeToString([]byte("reader:secret"))
	config := fmt.Appendf(nil, `{"auths": {"mirror.test": {"auth": %q}}}`, login) // as docker login writes it
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config.json"), config, 0o600))

	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestPull$", "-test.timeout=1m")
	child.Env = []string{
		childVariable + "=1",
		"HOME=" + dir,
		"DOCKER_CONFIG=" + dir,
		"DOCKER_HOST=tcp://" + server.Listener.Addr().String(),
		"TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX=mirror.test/hub",
		"TESTCONTAINERS_RYUK_DISABLED=true",
	}
	out, err := child.CombinedOutput()
	assert.NoError(t, err, "%s", out)

	e.mu.Lock()
	defer e.mu.Unlock()
	require.Equal(t, []string{"mirror.test/hub/rabbitmq as reader:secret"}, e.brokerPulls)
}

// engine is a Docker engine without images. A pull of RabbitMQ fails, and any other hangs.
type engine struct {
	mu          sync.Mutex
	brokerPulls []string
}

func (e *engine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Api-Version", "1.47")

	switch path := r.URL.Path; {
	case strings.HasSuffix(path, "/images/create"):
		e.pull(w, r)
	case strings.Contains(path, "/images/"):
		http.Error(w, `{"message": "no such image"}`, http.StatusNotFound)
	case strings.HasSuffix(path, "/networks"):
		_, _ = fmt.Fprint(w, `[{"Name": "bridge"}]`)
	case strings.HasSuffix(path, "/containers/json"):
		_, _ = fmt.Fprint(w, `[]`)
	default:
		_, _ = fmt.Fprint(w, `{}`)
	}
}

func (e *engine) pull(w http.ResponseWriter, r *http.Request) {
	image := r.FormValue("fromImage")
	if !strings.Contains(image, "rabbitmq") {
		<-r.Context().Done()
		return
	}

	auth, _ := authconfig.Decode(r.Header.Get("X-Registry-Auth")) // empty after an error
	e.mu.Lock()
	e.brokerPulls = append(e.brokerPulls, fmt.Sprintf("%s as %s:%s", image, auth.Username, auth.Password))
	e.mu.Unlock()

	w.WriteHeader(http.StatusInternalServerError) // as Docker does if it cannot reach a registry
	_, _ = fmt.Fprint(w, `{"message": "the mirror is down"}`)
}
