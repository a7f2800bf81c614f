package objectstream

// Reserve says how much an upload may use of the space that clients must leave on a disk. It is the
// value of the header Reserve. The zero value is for clients, and allows nothing.
type Reserve string

// The parts of the reserve that a request may use.
const (
	HalfReserve  Reserve = "half" // for repairs and checkpoints
	WholeReserve Reserve = "use"  // for the changes in the journal
)

// WithReserve returns a client whose uploads may use the reserve. It shares the connections of c.
func (c *Client) WithReserve(reserve Reserve) *Client {
	return &Client{Client: c.Client, reserve: reserve}
}
