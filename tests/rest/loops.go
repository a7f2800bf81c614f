package rest

import (
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A loop that sends nothing still needs a goroutine. In a simulation the programs run in our process,
// so we can list theirs.

// goroutines returns the work of each goroutine in the caller's bubble, by its ID. That is its outermost
// named function in chapter 12 or in common.
func goroutines() map[string]string {
	const maxBytes = 64 << 20
	buffer := make([]byte, maxBytes)
	stacks := strings.Split(string(buffer[:runtime.Stack(buffer, true)]), "\n\n")

	header := regexp.MustCompile(`^goroutine (\d+) .*synctest bubble (\d+)`)
	ownBubble := header.FindStringSubmatch(stacks[0])[2] // the caller comes first

	work := map[string]string{}
	for _, stack := range stacks {
		found := header.FindStringSubmatch(stack)
		if found != nil && found[2] == ownBubble {
			work[found[1]] = outermostFunction(stack)
		}
	}
	return work
}

// outermostFunction returns a name like "gate.Gate.Run", or "" if the stack has no code of the store.
// A function literal counts only if it calls no named function, and has the name of the one around it.
func outermostFunction(stack string) string {
	frame := regexp.MustCompile(`(?m)^gostore/(?:chapter\d+|common)/(?:\w+/)*(\S+)\(`)
	punctuation := strings.NewReplacer("(", "", ")", "", "*", "", "[...]", "")

	name := ""
	for _, found := range frame.FindAllStringSubmatch(stack, -1) { // from the inside
		function, _, isLiteral := strings.Cut(punctuation.Replace(found[1]), ".func")
		onlyStarts := strings.HasPrefix(function, "service.")
		if !onlyStarts && (!isLiteral || name == "") {
			name = function
		}
	}
	return name
}

// requireKnownLoops checks the goroutines that have lived from one list to the other.
func requireKnownLoops(t *testing.T, before, after map[string]string) {
	t.Helper()
	loops := map[string]bool{}
	for id, work := range after {
		if _, isOld := before[id]; isOld && work != "" {
			loops[work] = true
		}
	}

	for _, loop := range slices.Sorted(maps.Keys(loops)) {
		assert.True(t, slices.Contains(knownLoops(), loop),
			"%s runs in an idle store: let it wait for an event, and add it to knownLoops", loop)
	}
}
