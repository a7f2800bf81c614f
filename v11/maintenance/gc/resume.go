package gc

import "gostore/chapter11/maintenance/inventory"

// maxFound limits the orphans that a pass keeps in memory. The next pass starts immediately, and
// resumes at the first orphan that did not fit.
const maxFound = 20_000

// admit reports whether this pass handles an orphan. If found is full, it notes where the next pass
// has to resume. Call it in the order of the hashes.
func (c *Collector) admit(found *candidates, orphan inventory.Blob) bool {
	hexHash := orphan.Hash.Hex()
	if hexHash < c.resumeAt {
		return false // the previous pass has tried it
	}

	numListed := len(found.expected) + len(found.unexpected)
	if numListed < maxFound {
		return true
	}

	if found.resumeAt == "" {
		found.resumeAt = hexHash
	}
	return false
}
