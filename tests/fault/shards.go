package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// headerSize is the size of a shard file's header.
const headerSize = 56

// sumSize is the size of a checksum in a shard file.
const sumSize = 4

// inBlock returns an offset in a shard file that lies in the block of this stripe.
func inBlock(stripe int) int {
	const blockSize = suite.Stripe / suite.DataShards
	return headerSize + stripe*(blockSize+sumSize) + 10
}

// remove removes a shard from the disk behind the data service's back.
func remove(t *testing.T, file string) {
	t.Helper()
	require.NoError(t, os.Remove(file))
}

// twoShardsMissing deletes two of the six shards. The object must stay readable, and both shards
// must be repaired.
func twoShardsMissing(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(2*suite.Stripe + 1000)
	name, files, contents := s.PutShards(t, body)

	allPairs := pairs()
	step := suite.Size(4, 1) // a run without flags tries every fourth pair
	for i := 0; i < len(allPairs); i += step {
		for _, shard := range allPairs[i] {
			remove(t, files[shard])
		}

		s.RequireRepaired(t, name, body, contents)
		files = s.ShardFiles(body) // a repair may choose other data services
	}
}

// pairs lists all pairs of shards with at least one data shard, so that a GET notices the damage.
func pairs() [][2]int {
	var list [][2]int
	for second := range suite.Shards {
		for first := range min(second, suite.DataShards) {
			list = append(list, [2]int{first, second})
		}
	}
	return list
}

// threeShardsMissing deletes three shards. A GET must fail and return no wrong byte, and a PUT of
// the same body must restore the object.
func threeShardsMissing(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{100_000, 2*suite.Stripe + 1000} {
		body := suite.NewBody(size)
		name, files, contents := s.PutShards(t, body)

		for _, file := range files[1:4] {
			remove(t, file)
		}
		requireNoWrongByte(t, s, name, body)
		suite.Eventually(t, suite.RepairTimeout, func() error { return checkUnreadable(t, s, name) })

		s.Put(t, suite.NewName(), body)
		s.RequireRepaired(t, name, body, contents)
	}
}

// shardsEndInMidGet cuts shards off in the second stripe, so that their downloads end as if their data
// services had died. With three the response must break off, and with two it must be complete.
func shardsEndInMidGet(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	putAndCut := func(shards ...int) (name string, body []byte) {
		body = suite.NewBody(2*suite.Stripe + 1000)
		name, files, _ := s.PutShards(t, body)
		for _, shard := range shards {
			require.NoError(t, os.Truncate(files[shard], int64(inBlock(1))))
		}
		return name, body
	}

	name, body := putAndCut(1, 2, 3)
	requireNoWrongByte(t, s, name, body)

	name, body = putAndCut(0, 3)
	s.RequireObject(t, name, body)
}

// parityIsCheckedByPut damages both parity shards, which no GET reads while there are four data
// shards. The object must stay readable, and a PUT of the same body must repair both.
func parityIsCheckedByPut(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(suite.Stripe + 1000)
	name, files, contents := s.PutShards(t, body)

	for _, damage := range damages() {
		for _, parityFile := range files[suite.DataShards:] {
			require.NoError(t, damage.applyTo(parityFile), damage.name)
		}
		s.RequireObject(t, name, body)

		s.Put(t, suite.NewName(), body)
		s.RequireShards(t, body, contents)
		files = s.ShardFiles(body) // a repair may choose other data services
	}
}

// requireNoWrongByte checks that a GET fails, either with a one-line error or with a response that
// breaks off after correct bytes.
func requireNoWrongByte(t *testing.T, s *suite.Store, name string, body []byte) {
	t.Helper()
	for range 3 {
		got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
		if err != nil {
			require.True(t, bytes.HasPrefix(body, got.Body), "a GET sends wrong bytes before it breaks off: %v", err)
			continue
		}
		suite.RequireError(t, http.StatusServiceUnavailable, got, "a GET with too few intact shards")
	}
}

// checkUnreadable returns nil if a GET gets a one-line 503 with Retry-After.
func checkUnreadable(t *testing.T, s *suite.Store, name string) error {
	t.Helper()
	got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	if err != nil {
		return err
	}

	suite.RequireError(t, http.StatusServiceUnavailable, got, "a GET with too few shards")
	require.NotEmpty(t, got.Header.Get("Retry-After"), "a GET gets 503 without Retry-After")
	return nil
}

// threeShardsCorrupt corrupts one stripe beyond repair. No byte of it may be served. The shards
// must not be deleted, because they may become readable again. Once they are intact, so is the
// object.
func threeShardsCorrupt(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	tests := []struct{ size, stripe int }{
		{size: 100_000, stripe: 0},
		{size: 3 * suite.Stripe, stripe: 1}, // after the response has begun, and before its hash is known
	}

	for _, test := range tests {
		body := suite.NewBody(test.size)
		name, files, contents := s.PutShards(t, body)

		for _, file := range files[2:5] {
			require.NoError(t, suite.Flip(file, inBlock(test.stripe)))
		}
		requireNoWrongByte(t, s, name, body)

		// Flipping the same bit again undoes the damage.
		for _, file := range files[2:5] {
			require.NoError(t, suite.Flip(file, inBlock(test.stripe)), "a shard that cannot be rebuilt was removed")
		}
		s.RequireRepaired(t, name, body, contents)
	}
}

// threeShardsReturn moves three shards away and back. The object must become readable again without
// a restart.
func threeShardsReturn(t *testing.T, s *suite.Store) {
	s.AwaitSix(t)
	body := suite.NewBody(suite.Stripe + 1000)
	name, files, contents := s.PutShards(t, body)
	for _, file := range files[:3] {
		require.NoError(t, os.Rename(file, file+".moved"))
	}
	requireNoWrongByte(t, s, name, body)
	require.NoError(t, checkUnreadable(t, s, name))
	for _, file := range files[:3] {
		require.NoError(t, os.Rename(file+".moved", file))
	}
	suite.Eventually(t, 2*suite.RepairTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
	s.RequireShards(t, body, contents)
}

func restart(t *testing.T, p *cluster.Process) {
	t.Helper()
	require.NoError(t, p.Stop())
	require.NoError(t, p.Start())
	require.NoError(t, p.AwaitHealthy(t.Context()))
}

// everyByteOfEveryTwoShards flips one bit in each of two shards of a small object: in a few random
// bytes, or in the long form in every pair of bytes. The object must stay readable, and both shards
// must be repaired, in the long form within two seconds. One repair in a thousand may take longer:
// sometimes all of them stall at the same moment, probably on the disk.
func everyByteOfEveryTwoShards(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	took, errs := make([][]time.Duration, len(pairs())), make([]error, len(pairs()))
	var working sync.WaitGroup
	for i, two := range pairs() {
		o := &small{store: s, two: two, body: suite.NewBody(8)} // shorter random bodies might be equal
		if s.IsPadding(len(o.body), two[0]) || s.IsPadding(len(o.body), two[1]) {
			continue
		}
		o.name, o.files, o.contents = s.PutShards(t, o.body)
		working.Go(func() { took[i], errs[i] = o.flipAll(t.Context()) })
	}
	working.Wait()
	require.NoError(t, errors.Join(errs...))
	all := slices.Concat(took...)
	slices.Sort(all)
	most := all[len(all)-1-len(all)/1000]
	t.Logf("all but a thousandth of %d repairs were seen within %v, the slowest after %v", len(all), most, all[len(all)-1])
	if suite.IsLong() {
		require.Less(t, most, 2*time.Second)
	}
}

// small is an object in whose shards flipTwo damages a byte, two shards at a time.
type small struct {
	store    *suite.Store
	two      [2]int
	name     string
	body     []byte
	files    [suite.Shards]string
	contents [suite.Shards][]byte
}

// flipAll damages the bytes that bytePairs returns, one pair after the other, and returns how long
// each repair took.
func (o *small) flipAll(ctx context.Context) (took []time.Duration, err error) {
	for _, two := range bytePairs(len(o.contents[0])) {
		repaired, err := o.flipTwo(ctx, two[0], two[1])
		if err != nil {
			return nil, err
		}
		took = append(took, repaired)
	}
	return took, nil
}

// bytePairs returns pairs of offsets in two files of size bytes: six random ones, in the long form
// all of them.
func bytePairs(size int) (list [][2]int) {
	if !suite.IsLong() {
		for range 6 {
			list = append(list, [2]int{rand.IntN(size), rand.IntN(size)})
		}
		return list
	}
	for first := range size {
		for second := range size {
			list = append(list, [2]int{first, second})
		}
	}
	return list
}

// flipTwo flips a bit in each of two shards, reads the object, and returns how long it took until
// both were repaired.
func (o *small) flipTwo(ctx context.Context, first, second int) (took time.Duration, err error) {
	what := fmt.Sprintf("byte %d of shard %d and byte %d of shard %d", first, o.two[0], second, o.two[1])
	if err := errors.Join(suite.Flip(o.files[o.two[0]], first), suite.Flip(o.files[o.two[1]], second)); err != nil {
		return 0, fmt.Errorf("%s: %w", what, err)
	}
	start := time.Now()
	if err := o.store.AwaitRepair(ctx, o.name, o.body, o.contents); err != nil {
		return 0, fmt.Errorf("%s: %w", what, err)
	}
	o.files = o.store.ShardFiles(o.body)
	return time.Since(start), nil
}

// damagedShards damages two shards of an object with several stripes, in many combinations. The
// object must stay readable, and both shards must be repaired.
func damagedShards(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(3*suite.Stripe + 5)
	name, files, contents := s.PutShards(t, body)

	allDamages := damages()
	for round, firstDamage := range allDamages {
		for _, pair := range somePairs(round) {
			secondDamage := allDamages[(round+pair[0])%len(allDamages)]
			require.NoError(t, firstDamage.applyTo(files[pair[0]]))
			require.NoError(t, secondDamage.applyTo(files[pair[1]]))

			err := s.AwaitRepair(t.Context(), name, body, contents)
			require.NoError(t, err, "an object is not read and repaired after shard %d was %s, and shard %d %s",
				pair[0], firstDamage.name, pair[1], secondDamage.name)
			files = s.ShardFiles(body) // a repair may choose other data services
		}
	}
}

// somePairs returns the next two pairs in each round, without flags only one, and in the long form all
// of them. They are not random, so that a failure repeats.
func somePairs(round int) [][2]int {
	list := pairs()
	if suite.IsLong() {
		return list
	}

	n := suite.Size(1, 2)
	start := (n * round) % len(list)
	return list[start : start+n]
}

// damage is a way to damage a shard file.
type damage struct {
	name   string
	change func(content []byte) []byte // returns nil to remove the file
}

func damages() []damage {
	const firstChecksum = headerSize + suite.Stripe/suite.DataShards
	return []damage{
		{name: "removed", change: func([]byte) []byte { return nil }},
		{name: "flipped in the header", change: func(b []byte) []byte { return flipBit(b, rand.IntN(headerSize)) }},
		{name: "flipped after the header", change: func(b []byte) []byte { return flipBit(b, headerSize) }},
		{name: "flipped in a checksum", change: func(b []byte) []byte { return flipBit(b, firstChecksum) }},
		{name: "flipped at the end", change: func(b []byte) []byte { return flipBit(b, len(b)-1) }},
		{name: "flipped", change: func(b []byte) []byte { return flipBit(b, rand.IntN(len(b))) }},
		{name: "cut short", change: func(b []byte) []byte { return b[:rand.IntN(len(b))] }},
		{name: "a byte too short", change: func(b []byte) []byte { return b[:len(b)-1] }},
		{name: "emptied", change: func([]byte) []byte { return []byte{} }},
		{name: "a byte too long", change: func(b []byte) []byte { return append(b, 0) }},
		{name: "zeroed", change: func(b []byte) []byte { return make([]byte, len(b)) }},
	}
}

// flipBit flips a bit at offset, or in the last byte if content is shorter. It returns content.
func flipBit(content []byte, offset int) []byte {
	offset = min(offset, len(content)-1)
	content[offset] ^= 1
	return content
}

// applyTo damages a file on disk.
func (d damage) applyTo(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	damaged := d.change(content)
	if damaged == nil {
		return os.Remove(file)
	}
	return os.WriteFile(file, damaged, 0o644)
}

// corruptionInDifferentStripes corrupts three shards, each in another stripe, so every stripe still
// has five intact blocks. The object must stay readable during the repair, which must replace only
// the corrupt shards.
func corruptionInDifferentStripes(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	const numCorrupt = 3
	body := suite.NewBody(numCorrupt * suite.Stripe)
	name, files, contents := s.PutShards(t, body)

	for stripe, file := range files[:numCorrupt] {
		require.NoError(t, suite.Flip(file, inBlock(stripe)))
	}

	suite.Eventually(t, suite.RepairTimeout, func() error {
		err := s.TryGet(t.Context(), s.API[0], name, body)
		require.NoError(t, err, "a GET fails although each stripe has five intact blocks")
		return s.CheckShards(t.Context(), body, contents)
	})

	for _, file := range files[numCorrupt:] {
		require.NoFileExists(t, s.QuarantineOf(t, file), "a repair replaces an intact shard")
	}
}
