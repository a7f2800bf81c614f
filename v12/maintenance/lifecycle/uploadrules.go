package lifecycle

import (
	"context"
	"time"

	"gostore/chapter12/tenants/buckets"
)

// uploadRules are the rules of a bucket. While they are held, the uploads that they cover stay.
type uploadRules struct {
	buckets.Rules
	areHeld bool
}

// rulesCache has the rules of the buckets, under the prefix of the names of their uploads.
type rulesCache struct {
	sweeper   *Sweeper
	buckets   map[string]buckets.Bucket
	names     map[string]string
	rules     map[string]uploadRules
	emptiedAt time.Time
}

func (sw *Sweeper) newRulesCache(all map[string]buckets.Bucket) *rulesCache {
	names := map[string]string{}
	for name, bucket := range all {
		names[buckets.UploadsOf(name, bucket)] = name
	}
	return &rulesCache{sweeper: sw, buckets: all, names: names}
}

// get returns rules that are at most buckets.MaxAge old, because a client may have withdrawn them.
func (c *rulesCache) get(ctx context.Context, prefix string) (uploadRules, error) {
	if time.Since(c.emptiedAt) > buckets.MaxAge {
		c.rules = map[string]uploadRules{}
		c.emptiedAt = time.Now()
	}

	name, bucketExists := c.names[prefix]
	rules, isCached := c.rules[prefix]
	if isCached || !bucketExists {
		return rules, nil
	}

	var lifecycle buckets.Lifecycle
	if err := c.sweeper.store.LifecycleOf(name, c.buckets[name]).Load(ctx, &lifecycle); err != nil {
		return uploadRules{}, err
	}
	areHeld, err := c.sweeper.areRulesHeld(ctx, name)
	if err != nil {
		return uploadRules{}, err
	}

	c.rules[prefix] = uploadRules{Rules: lifecycle.Rules, areHeld: areHeld}
	return c.rules[prefix], nil
}
