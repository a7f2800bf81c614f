package conformance

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/tools/ci"
)

// TestStreadwayIntegration runs the integration tests of github.com/streadway/amqp, except those that need
// unsupported features of RabbitMQ.
func TestStreadwayIntegration(t *testing.T) {
	ci.Only(t) // it builds and runs the tests of another module
	const tests = "^(TestIntegration(OpenClose|OpenCloseChannel|HighChannelChurnInTightLoop|OpenConfig|OpenConfigWithNetDial|LocalAddr|PassiveQueue|" +
		"QueueDeclarePassiveOnMissingExchangeShouldError|ConnectionNegotiates(Max|ClientMax)Channels|ChannelIDsExhausted|ChannelClosing|" +
		"MeaningfulChannelErrors|PublishFlow)|TestExchangePassiveOnMissingExchangeShouldError|TestQuickPublishOnly|" +
		"TestChannelCounterShouldNotPanicIssue136|TestConcurrentChannelAndConnectionClose)$"

	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()

	cmd := exec.Command("go", "test", "-mod=mod", "-count=1", "-tags", "integration", "-v", "-run", tests)
	cmd.Dir = streadwayDir(t)
	cmd.Env = append(os.Environ(), "GOWORK=off", "AMQP_URL="+server.URL())
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, 18, bytes.Count(out, []byte("--- PASS")), "%s", out)
}

// streadwayDir returns the library's directory in the module cache. The directory is read-only, so -mod=mod cannot
// write a go.sum there. The library needs none, because it has no dependencies.
func streadwayDir(t *testing.T) string {
	cmd := exec.Command("go", "mod", "download", "-json", "github.com/streadway/amqp")
	cmd.Dir = filepath.Join("..", "..", "..", "common")
	cmd.Env = append(os.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	require.NoError(t, err)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal(out, &module))
	return module.Dir
}
