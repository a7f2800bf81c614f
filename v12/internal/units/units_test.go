package units

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gostore/common/service"
)

func envWith(text string) *service.Env {
	return service.NewEnv(func(string) string { return text })
}

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{
		"":           4 << 30,
		"8589934592": 8 << 30,
		"+2048":      2048,
		"02048":      2048,
		"010KiB":     10 << 10,
		"8GiB":       8 << 30,
		" 8 gib\r":   8 << 30,
		"8Gi":        8 << 30,
		"1.5GiB":     3 << 29,
		"8GB":        8e9,
		"8kB":        8e3,
	} {
		env := envWith(text)
		assert.Equal(t, want, Size(env, "SIZE", "4GiB", 1024, ""), text)
		assert.NoError(t, env.Err())
	}
}

func TestInvalidSize(t *testing.T) {
	for text, want := range map[string]string{
		"8G":        `SIZE="8G" is ambiguous: write 8GiB for a power of 1024, or 8GB for`,
		"8gb":       "write 8GiB",
		"1.5 Mb":    "write 1.5MiB",
		"1,5GiB":    "has a comma",
		"1,048,576": "has a comma",
		"131.072":   "not a whole number of bytes",
		"1023":      "less than 1.0 KiB",
		"-1":        "not a size",
		"0x1000":    "not a size",
		"10%":       "not a size",
		"8EiB":      "not a size",
		"8GiB/s":    "not a size",
	} {
		env := envWith(text)
		Size(env, "SIZE", "4GiB", 1024, "")
		assert.ErrorContains(t, env.Err(), want, text)
	}
}

func TestRate(t *testing.T) {
	for _, text := range []string{"33554432", "32MiB", "32 MiB/s"} {
		env := envWith(text)
		assert.EqualValues(t, 32<<20, Rate(env, "RATE", "8MiB", 1, ""), text)
		assert.NoError(t, env.Err())
	}

	for _, text := range []string{"32Mb/s", "32Mbit/s", "32Mbps", "32MiB/h"} {
		env := envWith(text)
		Rate(env, "RATE", "8MiB", 1, "")
		assert.ErrorContains(t, env.Err(), "RATE=", text)
	}
}

// Scripts may set quotas with short units, which must stay powers of 1000.
func TestParseSizeTakesShortUnits(t *testing.T) {
	for _, text := range []string{"8G", "8gb"} {
		size, err := ParseSize(text)
		assert.NoError(t, err)
		assert.EqualValues(t, 8e9, size, text)
	}
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"":         time.Hour,
		"1m":       time.Minute,
		"300ms":    300 * time.Millisecond,
		"720h0m0s": 720 * time.Hour,
		"030d":     720 * time.Hour,
		"1d12h":    36 * time.Hour,
		"1.5d":     36 * time.Hour,
		" 1w\r":    168 * time.Hour,
	} {
		env := envWith(text)
		assert.Equal(t, want, Duration(env, "AGE", "1h", ""), text)
		assert.NoError(t, env.Err())
	}
}

func TestInvalidDuration(t *testing.T) {
	for text, want := range map[string]string{
		"1M":      `AGE="1M" is ambiguous, because months`,
		"1 month": "write days",
		"1y":      "write days",
		"1,5h":    "has a comma",
		"24":      "one of the units",
		"15min":   "one of the units",
		"1h 30m":  "without spaces",
		"200000d": "not a duration",
		"0d":      "more than 0",
		"-1h":     "more than 0",
	} {
		env := envWith(text)
		Duration(env, "AGE", "1h", "")
		assert.ErrorContains(t, env.Err(), want, text)
	}
}
