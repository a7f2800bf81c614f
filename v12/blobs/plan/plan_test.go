package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// expect settles the blob, and compares the steps, such as "rebuild 0@6, nothing", and the reasons of the last one.
// 0@6 is shard 0 on data service 6.
func expect(t *testing.T, w *world, want string, reasons ...Reason) {
	t.Helper()
	last, err := w.settle()
	if err != nil {
		t.Fatalf("%v\n%v", err, w)
	}
	var steps []string
	for _, step := range w.history {
		text := string(step.Action)
		for _, f := range step.Files {
			text += fmt.Sprintf(" %d@%s", f.Shard, f.On.Address)
		}
		steps = append(steps, text)
	}
	if got := strings.Join(steps, ", "); got != want {
		t.Fatalf("the steps are %q, but should be %q (0@6 is shard 0 on data service 6)", got, want)
	}
	require.ElementsMatch(t, reasons, last.Reasons, "the last step has the wrong reasons")
}

// corrupt damages a file in some stripes, and makes that known.
func (w *world) corrupt(f File, stripes int) {
	w.damage[f] = stripes
	w.read([]File{f})
}

// TestHealthyBlobCostsNothing checks the ordinary case, which a pass meets millions of times.
func TestHealthyBlobCostsNothing(t *testing.T) {
	w := healthy(7)
	expect(t, w, "nothing")
	allocations := testing.AllocsPerRun(10, func() { Next(w.Blob, nil); w.Safety() })
	assert.Zero(t, allocations, "a healthy blob must not cost an allocation")
}

// TestMissingShardIsRebuilt checks that a missing shard goes to the first data service with space and no shard.
func TestMissingShardIsRebuilt(t *testing.T) {
	w := healthy(9)
	w.remove(w.file(0, 0))
	w.services[0].Free, w.Refused = 1, w.services[6:7]
	expect(t, w, "rebuild 0@7, wait", Reason{HomeFull, "0"})
}

// TestCorruptShards checks that corrupt files are replaced, also if the blob has to be decoded from them.
func TestCorruptShards(t *testing.T) {
	w := healthy(7)
	w.corrupt(w.file(0, 0), 1)
	w.corrupt(w.file(1, 1), 1)
	w.corrupt(w.file(2, 2), 2)
	expect(t, w, "rebuild 0@0 1@1 2@2, nothing")
	for shard := range 3 {
		w.corrupt(w.file(shard, shard), 1)
	}
	expect(t, w, "rebuild 0@0 1@1 2@2, lost", Reason{Why: IsLost})
}

// TestCorruptShardOnReadOnlyDisk checks that a shard is not "repaired" onto the same disk again and again.
func TestCorruptShardOnReadOnlyDisk(t *testing.T) {
	w := healthy(7)
	w.corrupt(w.file(0, 0), 1)
	w.services[0].Free, w.services[0].CanDelete = 0, false
	assert.Equal(t, 1, w.Safety().Services, "a corrupt file must not count as safety")
	expect(t, w, "rebuild 0@6, wait", Reason{CannotDelete, "0"}, Reason{HomeFull, "0"})
}

// TestChoosesAmongDuplicates checks a blob whose first file of shard 0 is on the only data service with shard 1.
func TestChoosesAmongDuplicates(t *testing.T) {
	w := healthy(6)
	w.write(w.file(0, 1))
	w.write(w.file(1, 2))
	slices.Reverse(w.services)
	expect(t, w, "remove 1@2 0@1, nothing")
}

// TestCorruptCopiesDoNotMakeABlobLost checks that the files that stay are verified before their twins are removed.
func TestCorruptCopiesDoNotMakeABlobLost(t *testing.T) {
	w := healthy(9)
	for shard := range 3 {
		w.write(w.file(shard, 6+shard))
		w.damage[w.file(shard, shard)] = bothStripes
	}
	expect(t, w, "remove 0@6 1@7 2@8, rebuild 0@0 1@1 2@2, remove 0@6 1@7 2@8, nothing")
}

// TestTwoShardsOnOneDataService checks that one of them moves as soon as another data service has space.
func TestTwoShardsOnOneDataService(t *testing.T) {
	w := healthy(6)
	w.remove(w.file(5, 5))
	w.services[5].Free = 0
	expect(t, w, "rebuild 5@0, wait", Reason{Why: TooFewServices}, Reason{HomeFull, "5"})
	w.services[5].Free = plenty
	expect(t, w, "copy 5@5, remove 5@0, nothing")
}

// TestWaitsForDataServicesThatAreDown checks that their shards are neither rebuilt nor given up.
func TestWaitsForDataServicesThatAreDown(t *testing.T) {
	w := healthy(9)
	w.services[0].Down = true
	expect(t, w, "wait", Reason{IsDown, "0"})
	b := w.Blob
	b.Files = slices.Clone(b.Files) // a Next that changes them must not break the world
	assert.Equal(t, Wait, Next(b, w.services).Action, "a file on a data service that is down must not count")
	w.services[1].Down, w.services[2].Down = true, true
	expect(t, w, "wait", Reason{IsDown, "0"}, Reason{IsDown, "1"}, Reason{IsDown, "2"})
}

// files returns the files of a text such as "0@0 0@6!". Those with a ! are corrupt.
func (w *world) files(text string) (files []File) {
	for name := range strings.FieldsSeq(text) {
		f := w.file(int(name[0]-'0'), int(name[2]-'0'))
		f.Corrupt = strings.HasSuffix(name, "!")
		files = append(files, f)
	}
	return files
}

// TestWholeSteps compares every field of a step, also where several rules apply. Data service 6 is read-only, and 7 is
// down if it has a file.
func TestWholeSteps(t *testing.T) {
	const four, five, six = "0@0 1@1 2@2 3@3", "0@0 1@1 2@2 3@3 4@4", "0@0 1@1 2@2 3@3 4@4 5@5"
	rebuild, remove := []Reason{{Why: NeedsRebuild}}, []Reason{{Why: HasSurplus}}
	stuck, down := Reason{CannotDelete, "6"}, Reason{IsDown, "7"}
	for _, test := range []struct {
		blob, has   string
		action      Action
		read, files string
		reasons     []Reason
	}{
		{"a duplicate on a data service that is down", "0@7 " + six, Nothing, "", "", nil},
		{"a missing shard and a duplicate", five + " 0@6", Rebuild, five, "5@5", rebuild},
		{"a missing shard and a surplus file", five + " 0@1", Rebuild, five, "5@5", rebuild},
		{"a corrupt shard, and one that is down", "5@7 4@4! " + four, Rebuild, four + " 4@4!", "4@4", rebuild},
		{"surplus files of which only some can go", six + " 0@1 1@2! 2@6", Remove, six, "0@1 1@2!", remove},
		{"too few shards and a surplus file", "0@0 1@1 2@2! 0@1", Remove, "0@0 1@1", "0@1", remove},
		{"too few shards and a file that cannot go", "0@0 1@1 0@6", Lost, "", "", []Reason{{Why: IsLost}, stuck}},
		{"too few shards, and one that is down", "0@0 2@7 1@1", Wait, "", "", []Reason{down}},
		{"two surplus files that cannot go", six + " 0@6 1@6", Wait, "", "", []Reason{stuck}},
		{"a shard that is down and a file that cannot go", "5@7 0@6 " + five, Wait, "", "", []Reason{down, stuck}},
	} {
		w := healthy(8)
		w.Files = w.files(test.has)
		w.services[6].Free, w.services[6].CanDelete, w.services[7].Down = 0, false, strings.Contains(test.has, "@7")
		if strings.Contains(test.has, "5@7") {
			w.Homes[5] = w.services[7] // only a home is expected to bring a shard back
		}
		services := slices.Clone(w.services)
		step, blob := Next(w.Blob, w.services), fmt.Sprintf("a blob with %s (%s)", test.blob, test.has)
		require.Equal(t, test.action, step.Action, "the action for %s must be %q", blob, test.action)
		require.ElementsMatch(t, w.files(test.files), step.Files, "Files for %s must be %q", blob, test.files)
		require.ElementsMatch(t, w.files(test.read), step.Read, "Read for %s must be %q", blob, test.read)
		require.ElementsMatch(t, test.reasons, step.Reasons, "the reasons for %s must be %q", blob, test.reasons)
		require.True(t, slices.Equal(services, w.services), "Next changes the caller's list of data services")
		require.Equal(t, w.files(test.has), w.Files, "Next changes the caller's files: b.Without makes a copy")
	}
}

// TestSomeHistories is the quick part of TestSimulation. Every step must be possible, and lead to a blob that is safe.
func TestSomeHistories(t *testing.T) { simulateSeeds(t, 0, fewHistories) }

// TestNeeds checks the answer to "can this data service be removed?".
func TestNeeds(t *testing.T) {
	w := healthy(7)
	on := func(i int) func(File) bool { return func(f File) bool { return f.On == w.services[i] } }
	assert.True(t, w.Needs(on(0)), "the only file of a shard is needed")
	w.write(w.file(0, 6))
	assert.False(t, w.Needs(on(0)), "a duplicate is not needed")
	w.corrupt(w.file(1, 1), 1)
	assert.False(t, w.Needs(on(1)), "a readable blob does not need a corrupt file")
	w.corrupt(w.file(2, 2), 1)
	w.corrupt(w.file(3, 3), 1)
	assert.True(t, w.Needs(on(1)), "an unreadable blob needs the corrupt remains of a shard")
	assert.True(t, w.Needs(on(4)), "an unreadable blob needs its intact shards")

	w = healthy(7)
	w.remove(w.file(0, 0))
	w.write(w.file(0, 1))
	w.write(w.file(0, 6))
	assert.True(t, w.Needs(on(6)), "a duplicate is needed if the other file shares a data service")
}

// TestTinyBlob checks that the shards that are only padding are not missed.
func TestTinyBlob(t *testing.T) {
	w := healthy(6)
	w.Layout, w.Files = rs.NewLayout(10), w.Files[5:]
	w.Homes[1], w.Homes[4] = nil, w.services[1]
	expect(t, w, "rebuild 0@0 4@1, nothing")
}

func BenchmarkSafety(b *testing.B) {
	w := healthy(6)
	for b.Loop() {
		w.Safety()
	}
}

func BenchmarkNext(b *testing.B) {
	cases := map[string]func(*world){
		"healthy":    func(*world) {},
		"missing":    func(w *world) { w.Files = w.Files[2:] },
		"duplicates": func(w *world) { w.Files = append(w.Files, w.file(0, 6), w.file(1, 7), w.file(2, 8)) },
		"moving":     func(w *world) { copy(w.Homes[:], w.services[6:]) },
		"small rack": func(w *world) { w.inRacks("ab"); w.services[5].Domain = "c" },
		"two racks":  func(w *world) { w.inRacks("ab") },
	}
	for name, change := range cases {
		for _, n := range []int{24, 1000} {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				w := healthy(n)
				change(w)
				for b.Loop() {
					Next(w.Blob, w.services)
				}
			})
		}
	}
}
