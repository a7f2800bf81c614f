package heartbeat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/rabbitmq"
)

// causesChange reports whether a monitor announces a change during do.
func causesChange(m *Monitor, do func()) bool {
	changed := m.Changed()
	do()

	select {
	case <-changed:
		return true
	default:
		return false
	}
}

// TestWhatIsAChange fails if ordinary heartbeats wake an idle store, or if it sleeps through a
// restart or a replaced disk.
func TestWhatIsAChange(t *testing.T) {
	for name, test := range map[string]struct {
		store, sender, body string
		want                bool
	}{
		"the same":         {"ours", "process", "a:1 10 ID 1 rack", false},
		"less space":       {"ours", "process", "a:1 5 ID 1 rack", false},
		"a restart":        {"ours", "another", "a:1 10 ID 1 rack", true},
		"another disk":     {"ours", "process", "a:1 10 NEW 1 rack", true},
		"another weight":   {"ours", "process", "a:1 10 ID 0 rack", true},
		"no longer ours":   {"", "process", "a:1 10 ID 1 rack", true},
		"one more service": {"ours", "process", "b:1 10 NEW 1 rack", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := unconnectedMonitor(t)
			send(t, m, "a:1 10 ID 1 rack")
			time.Sleep(time.Second)

			message := rabbitmq.Message{Store: test.store, Sender: test.sender, Body: complete(test.body)}
			require.Equal(t, test.want, causesChange(m, func() { m.hear(message) }), name)
		})
	}
}

// TestSilenceIsAChange fails if an idle store overlooks that a data service is late, back or dead.
func TestSilenceIsAChange(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		hearA := func() { send(t, m, "a:1 10 A 1 rack") }
		hearB := func() { send(t, m, "b:1 10 B 1 rack") }
		hearA()
		hearB()

		for _, want := range []bool{false, true, false} {
			time.Sleep(time.Second)
			require.Equal(t, want, causesChange(m, hearA), "b is late only once")
		}
		require.True(t, causesChange(m, hearB), "b is back")

		time.Sleep(lifetime + time.Second)
		require.True(t, causesChange(m, func() { _ = m.Ready() }), "both are dead")
	})
}

// TestNoteProbe fails if older facts replace those of a probe, or if a new disk inherits them.
func TestNoteProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := unconnectedMonitor(t)
		send(t, m, "a:1 10 ID 1 rack")

		began := time.Now()
		m.NoteProbe("a:1", Probe{Began: began, Free: 5})
		m.NoteProbe("a:1", Probe{Began: began.Add(-time.Second), Free: 7})
		send(t, m, "a:1 10 ID 1 rack") // was already on its way
		require.EqualValues(t, 5, m.Free("a:1"))

		time.Sleep(time.Second)
		send(t, m, "a:1 4 ID 1 rack")
		require.EqualValues(t, 4, m.Free("a:1"))
		require.Equal(t, began, m.Last("a:1").Probed)

		send(t, m, "a:1 4 NEW 1 rack")
		require.Zero(t, m.Last("a:1").Probed)

		m.NoteProbe("unknown:1", Probe{Began: began})
		require.Len(t, m.last, 1)
	})
}
