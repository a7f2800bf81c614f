package heartbeat

import (
	"fmt"

	"gostore/chapter12/format"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// A heartbeat is the text "ADDRESS FREE ID WEIGHT DOMAIN COUNTER FREE_FOR_REPAIRS FORMAT INFLATION".
// The last field may be missing. In any format, it begins with an address and a number.

// maxMessage is the maximum length of a heartbeat, in bytes. A DNS name has at most 253 bytes, a number
// 19, an ID 26, a domain 64.
const maxMessage = 460

// parse returns the heartbeat in a message. ok is false if it is malformed or has another format.
func parse(message rabbitmq.Message) (b Beat, ok bool) {
	if len(message.Body) > maxMessage {
		return Beat{}, false
	}

	var itsFormat int // stays 0 if an earlier field is malformed
	_, _ = fmt.Sscanf(string(message.Body), "%s %d %s %d %s %d %d %d %d",
		&b.Address, &b.Free, &b.ID, &b.Weight, &b.Domain, &b.counter, &b.freeForRepairs, &itsFormat, &b.Inflation)
	if itsFormat != format.Current {
		return Beat{}, false
	}

	// Programs send requests to the address.
	if !peer.IsAddress(b.Address) || min(b.Free, b.Weight, b.freeForRepairs) < 0 {
		return Beat{}, false
	}

	b.IsOurs = message.Store != "" // messages that name another store are not recorded
	b.sender = message.Sender
	return b, true
}

// parseAddress returns the sender of a heartbeat in any format. ok is false for other messages.
func parseAddress(message rabbitmq.Message) (address string, ok bool) {
	start := message.Body[:min(len(message.Body), maxMessage)]

	var free uint64
	_, err := fmt.Sscanf(string(start), "%s %d", &address, &free)
	return address, err == nil && peer.IsAddress(address)
}
