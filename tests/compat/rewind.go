package compat

import (
	"errors"
	"net/http"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// rewind has the times of a rewind of the bucket "rewound".
type rewind struct {
	To   string `json:"to"`
	Undo string `json:"undo"`
}

// addRewound overwrites, deletes and adds an object, and rewinds their bucket to the time before.
func (s store) addRewound() rewind {
	s.must("PUT /rewound", nil)
	s.setVersioning("rewound", "Enabled")
	s.must("PUT /rewound/overwritten", []byte("good"), "X-Amz-Meta-Color", "blue", "X-Amz-Tagging", "a=1")
	s.must("PUT /rewound/deleted", repetitive(twoPieces))
	s.must("PUT /rewound/untouched", []byte("good"))
	good := s.moment()

	s.must("PUT /rewound/overwritten", []byte("rubbish"))
	s.must("DELETE /rewound/deleted", nil)
	s.must("PUT /rewound/added", []byte("rubbish"))

	done := s.rewindTo(good)
	require.Equal(s.t, "2", done[".restored.count"])
	require.Equal(s.t, "1", done[".hidden.count"])
	return rewind{To: good, Undo: done[".undoTime"]}
}

// moment returns a time after all versions so far, and before all later ones.
func (s store) moment() string {
	now := time.Now()
	suite.Eventually(s.t, time.Minute, func() error {
		if time.Since(now) < time.Millisecond {
			return errors.New("a new version could get the same time")
		}
		return nil
	})
	return now.UTC().Format(time.RFC3339Nano)
}

// rewindTo returns the output of the command.
func (s store) rewindTo(moment string) facts {
	output, err := s.tryAdmin("rewind", "rewound", "--to", moment)
	require.NoError(s.t, err)
	return jsonFacts(s.t, output)
}

// rewoundReads returns requests for what clients see of the rewound bucket.
func rewoundReads() []request {
	return []request{
		get(owner, "/rewound/overwritten"),
		get(owner, "/rewound/overwritten?tagging"),
		get(owner, "/rewound/deleted"),
		get(owner, "/rewound/untouched"),
		get(owner, "/rewound/added"),
	}
}

// undoRewind fails unless an old rewind counts as done, and can still be undone.
func (s store) undoRewind(r rewind) {
	require.Equal(s.t, "4", s.rewindTo(r.To)[".unchanged"])

	s.rewindTo(r.Undo)
	require.Equal(s.t, "rubbish", string(s.must("GET /rewound/overwritten", nil).Body))
	require.Equal(s.t, "rubbish", string(s.must("GET /rewound/added", nil).Body))
	require.Equal(s.t, "good", string(s.must("GET /rewound/untouched", nil).Body))
	suite.RequireStatus(s.t, http.StatusNotFound, s.send(get(owner, "/rewound/deleted"), nil))
}
