package deploy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestImagesAreTested checks that each official image of a server names the minor version that .ci
// runs in its place. A tag like "4" would give users a release that we have never run.
func TestImagesAreTested(t *testing.T) {
	tested := map[string]string{
		"rabbitmq":      builtVersion(t, "RABBITMQ4_VERSION"),
		"elasticsearch": builtVersion(t, "ES_VERSION"),
		"opensearch":    builtVersion(t, "OPENSEARCH_VERSION"),
	}

	// A tag starts with one or two digits, unlike a port. Images below gostore/ are our own.
	image := regexp.MustCompile(`(gostore/)?(rabbitmq|elasticsearch|opensearch):(latest|\d\d?(?:\.\d+)*)\b`)

	found := map[string]bool{}
	for _, path := range filesWithImages(t) {
		for _, match := range image.FindAllStringSubmatch(readFile(t, path), -1) {
			if match[1] != "" {
				continue
			}
			server := match[2]
			tag := match[3]
			found[server] = true

			assert.Contains(t, tag, ".", "%s: %s names no minor version", path, match[0])
			isTested := strings.HasPrefix(tested[server]+".", tag+".")
			assert.True(t, isTested, "%s has %s, but we test %s", path, match[0], tested[server])
		}
	}
	require.Len(t, found, len(tested))
}

// TestBrokerHasNoVolume checks that compose can go back to an older RabbitMQ, which would refuse
// the data directory of a newer one.
func TestBrokerHasNoVolume(t *testing.T) {
	require.Contains(t, readFile(t, "../../deploy/compose.yaml"), `tmpfs: ["/var/lib/rabbitmq:`)
}

// builtVersion returns a variable of the script that builds the images for .ci.
func builtVersion(t *testing.T, variable string) string {
	script := readFile(t, "../../tools/stack/images/build.sh")
	match := regexp.MustCompile(`readonly ` + variable + `=(\S+)`).FindStringSubmatch(script)
	require.NotNil(t, match, variable)
	return match[1]
}

// filesWithImages returns the files that might name an image.
func filesWithImages(t *testing.T) []string {
	extensions := []string{".go", ".md", ".sh", ".yaml", ".yml"}

	var paths []string
	collect := func(path string, _ fs.DirEntry, err error) error {
		if slices.Contains(extensions, filepath.Ext(path)) {
			paths = append(paths, path)
		}
		return err
	}
	for _, root := range []string{".ci", ".github", "deploy", "docs", "tests", "tools", "README.md", "README.zh.md"} {
		require.NoError(t, filepath.WalkDir("../../"+root, collect))
	}
	return paths
}

func readFile(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}
