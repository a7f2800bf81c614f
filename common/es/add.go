package es

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/olivere/elastic/v7"
)

// Add adds the next version of an object and returns its number. It ignores m.Version. If it returns an error, the
// version may have been added anyway.
//
// It tries the number after the newest version it remembers. If that number is taken, it looks up the newest version
// and tries again.
func (c *Client) Add(ctx context.Context, m Metadata) (version int64, err error) {
	ctx, cancel := WithAddTimeout(ctx)
	defer cancel()
	newest, _ := c.hints.Get(m.Name) // version 0 if this client does not know the object
	for {
		m.Version = newest.Version + 1
		if err = c.Create(ctx, m); !errors.Is(err, ErrExists) && !errors.Is(err, ErrNotFound) {
			return m.Version, err
		}
		if newest, err = c.Latest(ctx, m.Name); err != nil && !errors.Is(err, ErrNotFound) {
			return 0, err
		}
	}
}

// Create adds exactly version m.Version, or returns ErrExists. The previous version must exist. If it was lost with
// its index, Create returns ErrNotFound.
//
// Only the last index accepts documents (see series). So if the earlier indices do not have this version, nobody can
// add it there any more, and within the last index the ID is unique.
func (c *Client) Create(ctx context.Context, m Metadata) error {
	if err := m.CheckNumber(); err != nil {
		return err
	}
	ctx, cancel := WithAddTimeout(ctx)
	defer cancel()
	for {
		known, err := c.series.indices(ctx)
		if err != nil {
			return err
		}
		last := known[len(known)-1]
		if len(known) > 1 {
			if _, _, err = c.get(ctx, known[:len(known)-1], m.Name, m.Version); !errors.Is(err, ErrNotFound) {
				return cmp.Or(err, ErrExists)
			}
		}
		err = c.create(ctx, last, m)
		switch {
		case err == nil:
			c.hints.Add(m.Name, m)
			return nil
		case isError(err, errConflict):
			return ErrExists
		case isWriteBlocked(err):
			err = c.afterBlock(ctx, last)
		case isError(err, errNoIndex), isError(err, errMapping): // earlier releases had fewer fields in the mapping
			err = c.series.restore(ctx)
			if err == nil && m.Version > 1 {
				_, err = c.Added(ctx, m.Name, m.Version-1)
			}
		default:
			err = explained("add a version of "+m.Name, err)
		}
		if err != nil {
			return err
		}
	}
}

// afterBlock reloads the series after an index refused a write, and finishes the rollover if necessary.
func (c *Client) afterBlock(ctx context.Context, index string) error {
	known, err := c.series.reload(ctx)
	if err == nil && known[len(known)-1] == index { // another process has not finished its rollover
		err = c.series.rollover(ctx, index)
	}
	return err
}

// create writes a document that must not exist yet. The library's Index call cannot set require_alias, and without
// it Elasticsearch would create a missing index by itself.
func (c *Client) create(ctx context.Context, index string, m Metadata) error {
	id := strings.ReplaceAll(url.QueryEscape(documentID(m.Name, m.Version)), "+", "%20")
	_, err := c.es.PerformRequest(ctx, elastic.PerformRequestOptions{
		Method: http.MethodPut,
		Path:   "/" + writeAlias(index) + "/_doc/" + id,
		Params: url.Values{"op_type": {"create"}, "require_alias": {"true"}},
		Body:   m,
	})
	return err
}
