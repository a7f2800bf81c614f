package objectstream

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gostore/common/peer"
)

const statusPath = "maintenance/clock"

// Status is what a data service says about itself.
type Status struct {
	Clock      string        // an ID of the process, a space, and a time that is only meant for Remove
	Date       time.Time     // by its wall clock; net/http puts that into every response
	Lag        time.Duration // of its steady time behind Date: see clock.Steady
	Unreadable []string      // the partitions that it cannot list, sorted
	Disk       Disk
}

// Disk is the result of the last probe of a disk. Sizes are in bytes.
type Disk struct {
	Age            time.Duration `json:"age"`  // since the probe began
	Used           int64         `json:"used"` // of the whole file system
	Free           int64         `json:"free"` // for clients
	FreeForRepairs int64         `json:"freeForRepairs"`
	CanDelete      bool          `json:"canDelete"` // shards that are not in use
}

// Status returns what a data service knows. It responds even if its disk hangs.
func (c *Client) Status(ctx context.Context, address string) (Status, error) {
	return c.requestStatus(ctx, address, statusPath)
}

// ProbedStatus is like Status, but the data service first probes its disk, for up to a second.
func (c *Client) ProbedStatus(ctx context.Context, address string) (Status, error) {
	return c.requestStatus(ctx, address, statusPath+"?probe")
}

// Clock returns the Clock in the status of a data service.
func (c *Client) Clock(ctx context.Context, address string) (string, error) {
	status, err := c.Status(ctx, address)
	return status.Clock, err
}

// Date returns the Date and the Lag in the status of a data service.
func (c *Client) Date(ctx context.Context, address string) (time.Time, time.Duration, error) {
	status, err := c.Status(ctx, address)
	return status.Date, status.Lag, err
}

// ConfirmDate tells a data service that a time has come, so that its steady time may catch up.
func (c *Client) ConfirmDate(ctx context.Context, address string, confirmed time.Time) error {
	path := fmt.Sprintf("%s?confirmed=%d", statusPath, confirmed.Unix())
	_, _, err := c.requestText(ctx, http.MethodPatch, address, path, peer.DiskTimeout(0))
	return err
}

func (c *Client) requestStatus(ctx context.Context, address, path string) (Status, error) {
	clock, header, err := c.requestText(ctx, http.MethodGet, address, path, peer.StallTimeout)
	if err != nil {
		return Status{}, err
	}

	date, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		return Status{}, fmt.Errorf("the time of %s: %w", address, err)
	}
	status := Status{Clock: clock, Date: date, Unreadable: strings.Fields(header.Get("Unreadable"))}

	if lag := header.Get("Lag"); lag != "" {
		status.Lag, err = time.ParseDuration(lag)
		if err != nil {
			return Status{}, fmt.Errorf("the lag of %s: %w", address, err)
		}
	}
	if err := json.Unmarshal([]byte(header.Get("Disk")), &status.Disk); err != nil {
		return Status{}, fmt.Errorf("the disk of %s: %w", address, err)
	}
	return status, nil
}
