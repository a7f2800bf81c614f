package compat

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// What release 1.2 has added: object lock and quotas. No lock ends within a century, so that the
// saved store stays the same.

const (
	// longCompliance allows the dates below. A saved store is read without it, because a lower limit
	// must shorten no lock.
	longCompliance = "MAX_COMPLIANCE_DAYS=200000"

	bypass = "X-Amz-Bypass-Governance-Retention"
	quota  = 1024 // bytes, of the bucket "limited"
)

// addLockBuckets adds buckets with both kinds of default, and a quota.
func (s store) addLockBuckets() {
	for bucket, retention := range map[string]string{
		"locked":  "<Mode>COMPLIANCE</Mode><Years>100</Years>",
		"limited": "<Mode>GOVERNANCE</Mode><Days>36500</Days>",
	} {
		config := "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>" +
			"<Rule><DefaultRetention>" + retention + "</DefaultRetention></Rule></ObjectLockConfiguration>"
		s.must("PUT /"+bucket, nil, "X-Amz-Bucket-Object-Lock-Enabled", "true")
		s.must("PUT /"+bucket+"?object-lock", []byte(config))
	}
	s.admin("quota", "set", "limited", fmt.Sprint(quota, "B"))
}

// addLocks stores a version with each kind of lock.
func (s store) addLocks() {
	const (
		mode  = "X-Amz-Object-Lock-Mode"
		until = "X-Amz-Object-Lock-Retain-Until-Date"
		hold  = "X-Amz-Object-Lock-Legal-Hold"
	)
	body := []byte("hello, world\n")

	s.must("PUT /locked/default", body)
	s.must("PUT /locked/pieces", repetitive(twoPieces))
	s.must("PUT /locked/governance", body, mode, "GOVERNANCE", until, "9999-12-31T23:59:59.5Z", hold, "OFF")
	s.must("PUT /locked/held", body, mode, "GOVERNANCE", until, "2400-01-01T00:00:00Z", hold, "ON")
	s.must("PUT /locked/extended", body, mode, "COMPLIANCE", until, "2400-01-01T00:00:00Z")
}

// changeLocks rewrites versions that the journal has already. One of them is not the newest.
func (s store) changeLocks() {
	const later = "<Retention><Mode>COMPLIANCE</Mode>" +
		"<RetainUntilDate>2500-01-01T00:00:00Z</RetainUntilDate></Retention>"

	older := s.versionPath("/locked/extended")
	s.must("PUT /locked/extended", []byte("newer"))
	s.must("PUT "+older+"&retention", []byte(later))
	s.must("PUT /locked/pieces?retention", []byte(later))
	s.must("PUT /locked/held?retention", []byte("<Retention/>"), bypass, "true") // only the hold is left
}

// versionPath returns the path and the query of the newest version of an object.
func (s store) versionPath(path string) string {
	return path + "?versionId=" + s.must("HEAD "+path, nil).Header.Get("X-Amz-Version-Id")
}

// lockRequests returns requests that read the locks, and attempts to break them, which change nothing.
func (s store) lockRequests() []request {
	requests := []request{
		get(owner, "/locked?object-lock"),
		get(owner, "/limited?object-lock"),
		get(owner, "/locked/extended"),
		get(owner, "/locked/pieces?retention"),
		get(owner, "/locked/held?legal-hold"),

		// This succeeds only if the index has format 2.
		{Line: "PUT /locked", Account: owner, Header: []string{"X-Amz-Bucket-Object-Lock-Enabled", "true"}},
	}

	for key := range strings.FieldsSeq("default pieces governance held extended") {
		removal := request{Line: "DELETE " + s.versionPath("/locked/"+key), Account: owner}
		if key != "governance" {
			removal.Header = []string{bypass, "true"}
		}

		suite.RequireStatus(s.t, http.StatusForbidden, s.send(removal, nil))
		requests = append(requests, removal)
	}
	return requests
}

// requireLocksAndQuota fails unless the saved locks, the default and the quota are in force.
func (s store) requireLocksAndQuota(exchanges []exchange) {
	var locks []exchange
	for _, saved := range exchanges {
		if strings.Contains(saved.Line, " /locked") {
			locks = append(locks, saved)
		}
	}
	if len(locks) == 0 {
		return // the store is older than 1.2
	}
	s.replay(locks)

	s.must("PUT /locked/new", nil)
	require.Equal(s.t, "COMPLIANCE", s.must("HEAD /locked/new", nil).Header.Get("X-Amz-Object-Lock-Mode"))

	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error {
		got := s.send(request{Line: "PUT /limited/large", Account: owner}, make([]byte, quota+1))
		if !strings.Contains(string(got.Body), "QuotaExceeded") {
			return fmt.Errorf("the quota is not in force: %d %s", got.Status, got.Body)
		}
		return nil
	})
}
