package admin

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// rewindModel writes random histories, and notes what the bucket reads as after each write. After a rewind to any of
// these moments, each key must read the same again. The command may name a key instead only if the version that was
// current then has been removed since. The flag -seed chooses other histories.
func rewindModel(t *testing.T, s *suite.Store) {
	const (
		numHistories = 4
		numWrites    = 80
		numRewinds   = 10
	)

	s = s.Maintained(t)
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // so that sweeps remove some of the replaced versions

	random := suite.NewRandom(suite.Seed())

	var all []*model
	for range numHistories {
		m := newModel(newBucket(t, s), random)
		for range numWrites {
			m.write()
		}

		m.setVersioning("Enabled")
		all = append(all, m)
	}

	run(t, s, yes(""), "pause") // from now on, only the command changes the index
	awaitRounds(t, s.Cluster.Maintenance, s)

	outcomes := map[string]int{}
	for _, m := range all {
		for range numRewinds {
			for _, action := range m.rewindAndCheck() {
				outcomes[action]++
			}
		}
	}

	t.Log(outcomes)
	require.Subset(t, slices.Collect(maps.Keys(outcomes)), []string{"restore", "hide", "none?"}, "the model is too tame")
}

// model has a bucket and its past.
type model struct {
	bucket
	random *rand.Rand
	keys   []string

	isEnabled bool     // versioning
	paths     []string // of the versions and markers that have IDs
	moments   []past
}

// past is what a bucket has read as at one time.
type past struct {
	time    string
	views   map[string]view
	current map[string]string // the newest version of each key that has one, as in bucket.versions
}

func newModel(b bucket, random *rand.Rand) *model {
	keys := []string{
		"plain", "plain_1", "..", "a//b/../", "猫 '\" $HOME +%20?#", "line\nbreak\x1b[2J", strings.Repeat("long", 250),
	}

	m := &model{bucket: b, random: random, keys: keys}
	m.noteMoment()
	return m
}

func (m *model) noteMoment() {
	current := m.newestVersions() // first, because a sweep may remove one at any time
	m.moments = append(m.moments, past{time: moment(m.t), views: m.readAll(m.keys), current: current})
}

func (m *model) newestVersions() map[string]string {
	newest := map[string]string{}
	highest := map[string]int{}
	for _, version := range m.versions() {
		space := strings.LastIndex(version, " ")
		key := version[:space]
		number, err := strconv.Atoi(version[space+1:])
		require.NoError(m.t, err)

		if number > highest[key] {
			highest[key] = number
			newest[key] = version
		}
	}
	return newest
}

// write makes one random change.
func (m *model) write() {
	key := m.keys[m.random.IntN(len(m.keys))]
	body := fmt.Sprint("body ", m.random.IntN(4)) // few, so that some versions are equal
	label := fmt.Sprint("label", m.random.IntN(2))

	switch m.random.IntN(17) {
	case 0, 1, 2, 3:
		m.noteVersion(m.put(key, body))
	case 4, 5:
		m.noteVersion(m.put(key, body, "X-Amz-Meta-A", label, "Cache-Control", label))
	case 6:
		m.noteVersion(m.put(key, body, "X-Amz-Tagging", "a="+label))
	case 7:
		upload, parts := s3.BeginUpload(m.t, m.User, pathOf(key), body)
		got := m.Want(m.t, "200", "POST "+upload, parts)
		m.noteVersion(pathOf(key) + "?versionId=" + s3.IDOf(got))
	case 8, 9, 10:
		m.noteVersion(m.hide(key))
	case 11:
		m.Store.Put(m.t, m.name+"/plain", []byte(body))
	case 12:
		m.Store.Send(m.t, http.MethodDelete, suite.ObjectURL(m.Store.API[0], m.name+"/plain"), nil)
	case 13:
		m.removeVersion()
	case 14:
		m.prune(key)
	default:
		m.changeVersioning()
	}
	m.noteMoment()
}

func (m *model) noteVersion(path string) {
	if m.isEnabled {
		m.paths = append(m.paths, path)
	}
}

func (m *model) removeVersion() {
	if len(m.paths) == 0 {
		return
	}

	m.remove(m.paths[m.random.IntN(len(m.paths))])
}

// prune removes all versions of a key that have IDs.
func (m *model) prune(key string) {
	for _, path := range m.paths {
		if strings.HasPrefix(path, pathOf(key)+"?") {
			m.remove(path)
		}
	}
}

// changeVersioning leaves versioning enabled most of the time.
func (m *model) changeVersioning() {
	m.isEnabled = !m.isEnabled || m.random.IntN(3) > 0
	if m.isEnabled {
		m.setVersioning("Enabled")
	} else {
		m.setVersioning("Suspended")
	}
}

// rewindAndCheck rewinds the bucket to a random moment, which may be after another rewind. It returns the actions.
func (m *model) rewindAndCheck() map[string]string {
	then := m.moments[m.random.IntN(len(m.moments))]
	before := m.versions()

	got := m.rewind(then.time, "--allow-empty")
	require.Empty(m.t, got.Error)
	actions := got.actions()

	wantCode := 0
	for _, key := range m.keys {
		isOfKey := func(version string) bool { return strings.HasPrefix(version, key+" ") }

		switch {
		case strings.HasSuffix(actions[key], "?"):
			wasCurrent, hadVersion := then.current[key]
			isRemoved := hadVersion && !slices.Contains(before, wasCurrent)
			require.True(m.t, isRemoved, "%q is named without a reason: %+v", key, got)
			wantCode = 1
		case slices.ContainsFunc(before, isOfKey): // nothing shows a key that has no version left
			require.Equal(m.t, then.views[key], m.read(key), "%q at %s: %+v", key, then.time, got)
		}
	}
	require.Equal(m.t, wantCode, got.code)

	after := m.versions()
	require.Subset(m.t, after, before, "a rewind has removed versions")
	require.Len(m.t, after, len(before)+got.Restored.Count+got.Hidden.Count)

	m.rewind(then.time, "--allow-empty")
	require.Equal(m.t, after, m.versions(), "a second run has added versions")

	m.noteMoment()
	return actions
}
