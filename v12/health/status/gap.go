package status

// Gap is a range of hashes in hex that includes all shards that scans have left unread. To is not a
// part of it. The zero value means that there are none.
type Gap struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// IsOpen reports whether shards were left unread.
func (g Gap) IsOpen() bool { return g != Gap{} }

// After returns the gap after a scan of the hashes between from and to. A gap shrinks only at its
// beginning, so that it stays one range.
func (g Gap) After(from, to string, hasReadAll bool) Gap {
	switch {
	case !hasReadAll && !g.IsOpen():
		return Gap{From: from, To: to}
	case !hasReadAll:
		return Gap{From: min(g.From, from), To: max(g.To, to)}
	case from > g.From:
		return g
	case to >= g.To:
		return Gap{}
	default:
		return Gap{From: max(g.From, to), To: g.To}
	}
}
