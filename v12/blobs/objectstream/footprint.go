package objectstream

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// footprintTimeout allows for five seconds of measuring, and for the rest of a large partition.
const footprintTimeout = 30 * time.Second

// Footprint is the space that the shards of a data service take.
type Footprint struct {
	DiskBytes  int64 `json:"diskBytes"`  // of the blocks, as du counts them
	FileBytes  int64 `json:"fileBytes"`  // the sum of the lengths
	IsEstimate bool  `json:"estimated"`  // from a sample
	Unreadable int   `json:"unreadable"` // files and directories that are left out
}

// Footprint asks a data service to measure its files now.
func (c *Client) Footprint(ctx context.Context, address string) (Footprint, error) {
	text, _, err := c.requestText(ctx, http.MethodGet, address, "footprint/", footprintTimeout)
	if err != nil {
		return Footprint{}, err
	}

	var result Footprint
	err = json.Unmarshal([]byte(text), &result)
	return result, err
}
