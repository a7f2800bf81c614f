package journal

import (
	"context"
	"maps"
	"slices"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// A recovery loses the last changes, and one of them may have made a bucket private. An owner can
// publish a bucket again, but cannot take back what strangers have read. So public buckets come
// back private.

// Access says how a bucket lets clients read without an account.
type Access struct {
	Bucket string `json:"bucket"`
	ID     string `json:"id"` // of the bucket
	Owner  string `json:"owner"`
	ACL    bool   `json:"acl"`    // the ACL is public-read
	Policy string `json:"policy"` // in JSON, or ""

	// Time is when a recovery took the access away. The owner may have published the bucket since,
	// and made it private on purpose.
	Time time.Time `json:"time,omitzero"`
}

// withheldID is the ID of the document that has what recoveries took away from buckets. Without it,
// a policy would be lost with the command's output.
const withheldID = "withheld"

// withheld is the content of that document.
type withheld struct {
	Private []Access `json:"private"`
}

// secureBuckets applies reviewBuckets to an index that no service uses yet.
func (r *Recovery) secureBuckets(ctx context.Context, index *es.Client) error {
	store := &buckets.Store{Metadata: index}
	return store.Change(ctx, func(all map[string]buckets.Bucket) error {
		return r.reviewBuckets(ctx, store, all)
	})
}

// reviewBuckets makes the public buckets in all private, unless the operator keeps them public. It
// holds their lifecycle rules, and sets r.Private, r.Public and r.Expiring. The caller saves all.
func (r *Recovery) reviewBuckets(ctx context.Context, store *buckets.Store, all map[string]buckets.Bucket) error {
	private, err := loadWithheld(ctx, store.Metadata, all)
	if err != nil {
		return err
	}

	closed, public := r.makePrivate(all)
	private = append(private, closed...)

	if err := store.Metadata.Document(withheldID).Overwrite(ctx, withheld{Private: private}); err != nil {
		return err
	}
	r.Private = private
	r.Public = public

	return r.holdAllRules(ctx, store, all)
}

// makePrivate changes the buckets in all. It returns the access that it has taken away, and the
// access that stays.
func (r *Recovery) makePrivate(all map[string]buckets.Bucket) (private, public []Access) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		bucket := all[name]
		if !bucket.IsPublic() {
			continue
		}

		access := Access{Bucket: name, ID: bucket.ID, Owner: bucket.Owner, ACL: bucket.Public, Policy: bucket.Policy}
		if r.options.KeepPublic && !slices.Contains(r.mixedBuckets, name) {
			public = append(public, access)
			continue
		}

		access.Time = time.Now()
		private = append(private, access)
		bucket.Public = false
		bucket.Policy = ""
		all[name] = bucket
	}
	return private, public
}

// FindPrivate sets r.Private to the buckets of a current index that earlier recoveries have made
// private.
func (r *Recovery) FindPrivate(ctx context.Context) error {
	store := &buckets.Store{Metadata: r.metadata}
	all, err := store.All(ctx)
	if err != nil {
		return err
	}

	r.Private, err = loadWithheld(ctx, r.metadata, all)
	return err
}

// loadWithheld returns what recoveries took away from those buckets in all that are private now.
func loadWithheld(ctx context.Context, index *es.Client, all map[string]buckets.Bucket) ([]Access, error) {
	var saved withheld
	if err := index.Document(withheldID).Load(ctx, &saved); err != nil {
		return nil, err
	}

	isObsolete := func(access Access) bool {
		bucket := all[access.Bucket]
		return bucket.ID != access.ID || bucket.IsPublic()
	}
	return slices.DeleteFunc(saved.Private, isObsolete), nil
}
