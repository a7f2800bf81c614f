package elastic

// countDocuments returns how many documents a search would see. It supports no query.
func (s *Server) countDocuments(c *call) (body any, err error) {
	if err := decode(c.body, &struct{}{}); err != nil {
		return nil, err
	}

	err = s.store.view(c.PathValue("index"), func(x *snapshot) error {
		if x.Unassigned {
			return unknown("a count of index [%s], whose shards are not assigned", x.name)
		}

		shards := object{"total": x.shards(), "successful": x.shards(), "skipped": 0, "failed": 0}
		body = object{"count": x.numDocuments(), "_shards": shards}
		return nil
	})
	return body, err
}

// numDocuments reads no visible document. The table names has a key for each stored write that is no
// deletion, and only a few of those are too new or replaced.
func (x *snapshot) numDocuments() int {
	count := x.names.bucket.Stats().KeyN

	for number := range x.writes.from(encodeNumber(x.visible)) {
		if !x.load(decodeNumber(number)).deletes() {
			count--
		}
	}
	for number := range x.stale.from(nil) {
		seq := decodeNumber(number)
		if seq < x.visible && !x.sees(seq) && !x.load(seq).deletes() {
			count--
		}
	}
	return count
}
