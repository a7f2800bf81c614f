package stop

import (
	"errors"
	"fmt"
	"slices"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/verdict"
	"gostore/chapter12/maintenance/repair"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// samplesPerSize is how many hashes are tried with each size.
const samplesPerSize = 256

// checkWrites returns an error if PUTs would fail during the outage, or if an object that is stored
// just before it would be unreadable. It places imaginary blobs as a PUT would. Their sizes differ,
// because a disk that is nearly full gets only the small ones.
func (c *Checker) checkWrites(name string, outage *repair.Outage) error {
	if err := c.checkSpace(outage.Staying); err != nil {
		return fmt.Errorf("without %s, %w", name, err)
	}

	for size := int64(verdict.WriteSize); size >= rs.MinBlock; size /= 2 {
		for sample := range c.samples {
			blobHash := hash.Of(fmt.Append(nil, size, sample))
			blobHash[0] = byte(sample) // one in each partition
			if err := c.checkWrite(rs.NewBlob(size, blobHash), name, outage); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkSpace returns an error unless these data services alone have space for a PUT.
func (c *Checker) checkSpace(addresses []string) error {
	var free []int64
	for _, address := range addresses {
		if last := c.dataServices.Last(address); !last.IsRetiring() {
			free = append(free, last.Free)
		}
	}
	return verdict.CheckSpace(free)
}

// checkWrite is checkWrites for one blob.
func (c *Checker) checkWrite(blob rs.Blob, name string, outage *repair.Outage) error {
	const needed = 0 // with a higher number, Order might return data services without space too
	order, err := c.dataServices.Order(blob, needed)
	if err != nil {
		return err
	}

	// Heartbeats show a failure only after some seconds.
	order = order.Without(func(address string) bool {
		return !outage.Stops(address) && !slices.Contains(outage.Staying, address)
	})

	refuses := func(address string) bool { return outage.Unreadable.Hides(address, blob.Hash()) }
	if i := slices.IndexFunc(outage.Staying, refuses); i >= 0 {
		accepting := slices.DeleteFunc(slices.Clone(outage.Staying), refuses)
		if err := c.checkSpace(accepting); err != nil {
			return fmt.Errorf("without %s, %w, because %s cannot read a directory", name, err, outage.Staying[i])
		}
	}

	order = order.Without(refuses)
	if len(order.Addresses) == 0 {
		return errors.New("no data service has space any more")
	}

	var nowhere placement.Locations
	locations := nowhere.PlanWrite(blob.Layout, order)

	unavailable := 0
	for _, address := range outage.Stopping {
		unavailable += locations.ShardsOn(address)
	}
	if unavailable > rs.ParityShards {
		return fmt.Errorf("new objects cannot be read without %s: it gets %d of their shards, "+
			"because too few data services elsewhere are up and have space", name, unavailable)
	}
	return nil
}

// expectsDegradedWrites reports whether a data service is down, or those with space are too few to
// store a blob as safely as promised.
func (c *Checker) expectsDegradedWrites(outage *repair.Outage) bool {
	if len(outage.Down) > 0 {
		return true
	}

	for sample := range c.samples {
		blobHash := hash.Of(fmt.Append(nil, sample))
		blobHash[0] = byte(sample) // one in each partition
		if c.wouldBeDegraded(rs.NewBlob(verdict.WriteSize, blobHash), outage) {
			return true
		}
	}
	return false
}

// wouldBeDegraded reports whether a PUT would crowd a blob's shards on a disk or in a domain.
func (c *Checker) wouldBeDegraded(blob rs.Blob, outage *repair.Outage) bool {
	const needed = 0 // as in checkWrite
	order, err := c.dataServices.Order(blob, needed)
	if err != nil {
		return false // in doubt, the answer is no
	}

	order = order.Without(func(address string) bool { return outage.Unreadable.Hides(address, blob.Hash()) })
	if len(order.Addresses) < blob.StoredShards() {
		return true
	}

	var nowhere placement.Locations
	locations := nowhere.PlanWrite(blob.Layout, order)
	if locations.NumNodes() < blob.StoredShards() {
		return true
	}
	return order.ExceedsDomainLimit(locations) && c.dataServices.Map().HasDomains()
}
