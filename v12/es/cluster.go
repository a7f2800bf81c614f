package es

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// clusterStateFormat takes a list of indices. It resolves aliases, and skips missing indices.
	clusterStateFormat = "/_cluster/state/nodes,metadata,routing_table,blocks/%s" +
		"?filter_path=nodes,metadata.cluster_coordination,routing_table,blocks" +
		",metadata.indices.*.settings.index.translog.durability"

	// The node asks all others, and lists those that respond.
	respondingPath = "/_nodes/usage?timeout=2s&filter_path=nodes.*.timestamp"
)

// Cluster describes the Elasticsearch cluster, and the store's indices in it.
type Cluster struct {
	Members map[string]Member   // by node ID
	Voters  []string            // IDs of the nodes that elect the master; they need not be members
	Copies  map[string][]string // IDs of the nodes with a complete copy, by "shard 0 of INDEX"
	Blocks  []Block

	// Unsynced has the real names of the indices that acknowledge a write before it is on disk.
	Unsynced []string
}

// Member is a node of the cluster. A dead one remains a member for some seconds.
type Member struct {
	Name     string
	Address  string `json:"transport_address"`
	IsSilent bool   `json:"-"`
}

// Block is a reason why Elasticsearch refuses the store's writes.
type Block struct {
	Reason    string
	StopsPuts bool // otherwise it stops only maintenance
}

// ProbeNodes checks all nodes of ES_SERVER now. It returns an error or nil for each, by address.
func (c *Client) ProbeNodes(ctx context.Context) map[string]error {
	return c.cluster.Probe(ctx)
}

// Cluster returns the present state of the cluster. It fails if the store's index cannot be used.
// It writes no document, so an idle journal stays idle.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	if err := c.Ready(ctx); err != nil {
		return Cluster{}, err
	}

	indices := []string{c.index, c.uploadsIndex(), c.maintenanceIndex(), c.segmentsIndex()}
	path := fmt.Sprintf(clusterStateFormat, strings.Join(indices, ","))

	var state clusterState
	if err := c.cluster.Get(ctx, path, &state); err != nil {
		return Cluster{}, convertError("show the cluster", err)
	}
	if len(state.Metadata.Coordination.Voters) == 0 || len(state.Routing.Indices) == 0 {
		return Cluster{}, errors.New("Elasticsearch does not list its voting nodes, or the store's shards")
	}

	if err := c.markSilent(ctx, state.Nodes); err != nil {
		return Cluster{}, convertError("call the nodes of the cluster", err)
	}

	return Cluster{
		Members:  state.Nodes,
		Voters:   state.Metadata.Coordination.Voters,
		Copies:   state.copies(),
		Blocks:   c.writeBlocks(state),
		Unsynced: state.unsynced(),
	}, nil
}

// markSilent marks the members that do not respond now.
func (c *Client) markSilent(ctx context.Context, members map[string]Member) error {
	if len(members) == 1 {
		return nil // it has just responded
	}

	var responding struct{ Nodes map[string]any }
	if err := c.cluster.Get(ctx, respondingPath, &responding); err != nil {
		return err
	}

	for id, member := range members {
		member.IsSilent = responding.Nodes[id] == nil
		members[id] = member
	}
	return nil
}

// clusterState is the response to clusterStateFormat.
type clusterState struct {
	Nodes    map[string]Member
	Metadata struct {
		Coordination struct {
			Voters []string `json:"last_committed_config"`
		} `json:"cluster_coordination"`
		Indices map[string]struct { // only those that have this setting
			Settings struct {
				Index struct {
					Translog struct{ Durability string }
				}
			}
		}
	}
	Routing struct {
		Indices map[string]struct {
			Shards map[string][]shardCopy
		}
	} `json:"routing_table"`
	Blocks struct {
		Global  blocksByID
		Indices map[string]blocksByID // also those that we have not asked for
	}
}

type shardCopy struct{ State, Node string }

type blocksByID map[string]struct {
	Description string
	Levels      []string
}

func (s clusterState) copies() map[string][]string {
	holders := map[string][]string{}
	for name, index := range s.Routing.Indices {
		for number, copies := range index.Shards {
			holders["shard "+number+" of "+name] = holdersOf(copies)
		}
	}
	return holders
}

// unsynced returns the indices whose durability is not "request", the default. They are sorted.
func (s clusterState) unsynced() []string {
	var names []string
	for name, index := range s.Metadata.Indices {
		durability := index.Settings.Index.Translog.Durability
		if durability != "" && !strings.EqualFold(durability, "request") {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}

// holdersOf returns the nodes whose copy is complete. A copy that moves counts at its source.
func holdersOf(copies []shardCopy) []string {
	var ids []string
	for _, c := range copies {
		if c.State == "STARTED" || c.State == "RELOCATING" {
			ids = append(ids, c.Node)
		}
	}
	return ids
}

// writeBlocks returns the blocks of the cluster and of the store's indices, sorted. A shard without
// any copy counts as one.
func (c *Client) writeBlocks(state clusterState) []Block {
	const stopsAllPuts = true
	blocks := state.Blocks.Global.ofWrites("the cluster", stopsAllPuts)

	for name, index := range state.Routing.Indices {
		stopsPuts := name != c.maintenanceIndex() && name != c.segmentsIndex()
		blocks = append(blocks, state.Blocks.Indices[name].ofWrites("the index "+name, stopsPuts)...)

		for number, copies := range index.Shards {
			if len(holdersOf(copies)) == 0 {
				reason := "no node has shard " + number + " of " + name
				blocks = append(blocks, Block{Reason: reason, StopsPuts: stopsPuts})
			}
		}
	}

	slices.SortFunc(blocks, func(a, b Block) int { return strings.Compare(a.Reason, b.Reason) })
	return blocks
}

// ofWrites returns the blocks that stop our writes. A block of reads does too, because a writer
// first reads the newest version.
func (all blocksByID) ofWrites(subject string, stopsPuts bool) []Block {
	var blocks []Block
	for _, block := range all {
		if slices.Contains(block.Levels, "write") || slices.Contains(block.Levels, "read") {
			reason := subject + " is blocked: " + block.Description
			blocks = append(blocks, Block{Reason: reason, StopsPuts: stopsPuts})
		}
	}
	return blocks
}
