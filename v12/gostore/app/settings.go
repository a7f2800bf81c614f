package app

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"

	"gostore/common/budget"
	"gostore/common/files"
	"gostore/common/service"
)

const (
	defaultS3Address = "localhost:9000"

	// minMemory gives the API service the least that its budget needs.
	minMemory = 128 << 20

	// The default of DISK_RESERVE is a share of the disk, between two sizes in bytes.
	reservePercent = 5
	minReserve     = 64 << 20
	maxReserve     = 2 << 30
)

// settings are those that concern the whole process. Each part reads its own.
type settings struct {
	s3Address      string
	hasTLS         bool
	hasRootAccount bool
	debugAddress   service.Address
	memory         int64 // bytes
}

// ofOtherStores returns the settings that connect programs on several machines.
func ofOtherStores() []string {
	return []string{
		"RABBITMQ_SERVER", "RABBITMQ_PREFIX", "ES_SERVER", "ES_INDEX", "TLS_CA",
		"STORE_ROOT", "STORE_ID", "ADVERTISE_ADDRESS", "WEIGHT", "FAILURE_DOMAIN",
	}
}

// readSettings also applies the limit on memory.
func readSettings(sys service.System) (settings, error) {
	env := sys.NewEnv()
	for _, name := range ofOtherStores() {
		if sys.Getenv(name) != "" {
			env.Invalidf("%s is for a store of several programs, but this one has all its parts in its directory: "+
				"unset it", name)
		}
	}

	for _, name := range []string{"S3_ADDRESS", "LISTEN_ADDRESS", "DEBUG_ADDRESS"} {
		if address := sys.Getenv(name); !isUsable(address) {
			env.Invalidf("%s=%s: choose a port above %d", name, address, lastInnerPort)
		}
	}

	cfg := settings{
		s3Address:      cmp.Or(sys.Getenv("S3_ADDRESS"), defaultS3Address),
		hasTLS:         sys.Getenv("TLS_CERT") != "",
		hasRootAccount: sys.Getenv("S3_ROOT_KEY") != "",
		debugAddress:   env.DebugAddress(),
	}

	var err error
	cfg.memory, err = budget.ApplyLimit(sys.Getenv("GOMEMLIMIT"))
	if err != nil || cfg.memory < minMemory {
		env.Invalidf("the store needs at least GOMEMLIMIT=%dMiB", minMemory>>20)
	}
	return cfg, env.Err()
}

// isUsable is false for the address of a part, and for port 0, where no client would find the store.
func isUsable(address string) bool {
	_, port, _ := net.SplitHostPort(address) // a part reports the error
	number, err := strconv.Atoi(port)
	return err != nil || number > lastInnerPort
}

// url returns where a client on this machine finds S3.
func (cfg settings) url() string {
	host, port, _ := net.SplitHostPort(cfg.s3Address) // the API service has accepted it
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}

	if cfg.hasTLS {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

// defaultReserve returns a DISK_RESERVE for the disk of a directory. The index and the journal share
// that disk with the objects, and deleting needs both.
func defaultReserve(path string) (string, error) {
	disk, err := files.SpaceAt(path)
	if err != nil {
		return "", err
	}

	share := disk.Size / (100 / reservePercent) // some file systems report a size that cannot be multiplied
	reserve := min(max(share, minReserve), maxReserve)
	return fmt.Sprintf("%dMiB", reserve>>20), nil
}

// shellWord returns text as one word of sh.
func shellWord(text string) string {
	if regexp.MustCompile(`^[\w./:@+-]+$`).MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
