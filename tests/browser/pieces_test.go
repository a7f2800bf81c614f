package browser

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestStateOfPieces damages the files of objects. The table must say what the files are, whatever the page has seen
// of them before.
func TestStateOfPieces(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)

	for _, chapter := range []string{"v3", "v4", "v5", "v7", "v9"} { // blobs, and each format of shard files
		t.Run(chapter, func(t *testing.T) {
			dir := t.TempDir()
			open := func(t *testing.T) *tab { return s.open(t, s.startAt(t, "../../"+chapter, dir, reserve(t))) }

			var file storedFile
			require.True(t, t.Run("Put", func(t *testing.T) { file = open(t).putFile(dir, "photo") }))
			file.corrupt(t)
			p := open(t)

			t.Run("AfterRestart", func(t *testing.T) { corruptAfterRestart(p.in(t), file) })
			t.Run("SilentDamage", func(t *testing.T) { silentDamage(p.in(t), dir) })
			t.Run("CorruptAgain", func(t *testing.T) { corruptAgain(p.in(t), dir) })
			if chapter == "v5" {
				t.Run("NoRepairYet", func(t *testing.T) { noRepairYet(p.in(t)) })
				t.Run("Repaired", func(t *testing.T) { resultEndsWithRepair(p.in(t)) })
			}
			if chapter == "v7" {
				t.Run("Unknown", func(t *testing.T) { piecesUnknown(p.in(t)) })
			}
		})
	}
}

// firstPiece selects the row of the first file of the chosen object.
const firstPiece = "#piece-list tr:first-child"

// pieceIs waits until the table shows the first file in a state.
func (p *tab) pieceIs(state string) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`document.querySelector(%q)?.dataset.state === %q`, firstPiece, state))
}

// corruptPiece presses "corrupt a byte" for the first file, and waits until that is done.
func (p *tab) corruptPiece() {
	p.t.Helper()
	p.click(firstPiece + ` [data-key^="dd "]`)
	p.waits(fmt.Sprintf(`document.querySelector(%q)?.dataset.result === "done"`, firstPiece+" + .below .result"))
}

// storedFile is a file of a data service, with the content that the store has written.
type storedFile struct {
	path   string
	intact []byte
}

// putFile puts an object, and returns its first file. dir is the directory of the store.
func (p *tab) putFile(dir, name string) (file storedFile) {
	p.t.Helper()
	p.put(name, 600_000)
	p.waits(fmt.Sprintf(`document.querySelector(%q).cells[1].textContent !== ""`, firstPiece))
	base := eval[string](p, `document.querySelector(%q).cells[0].title`, firstPiece)

	// Other directories may change during the walk, so errors do not matter as long as the file is found.
	require.NoError(p.t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Base(path) == base {
			file.path = path
		}
		return nil
	}))

	intact, err := os.ReadFile(file.path)
	require.NoError(p.t, err)
	file.intact = intact
	return file
}

// corrupt changes a bit of the file. Like a failing disk, it leaves the time of modification as it is.
func (f storedFile) corrupt(t *testing.T) {
	t.Helper()
	info, err := os.Stat(f.path)
	require.NoError(t, err)

	damaged := slices.Clone(f.intact)
	damaged[len(damaged)/3] ^= 1
	f.overwrite(t, damaged)
	require.NoError(t, os.Chtimes(f.path, time.Time{}, info.ModTime()))
}

// overwrite writes into the file, as dd does with conv=notrunc.
func (f storedFile) overwrite(t *testing.T, content []byte) {
	t.Helper()
	file, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	require.NoError(t, err)

	_, err = file.Write(content)
	require.NoError(t, err)
	require.NoError(t, file.Close())
}

// corruptAfterRestart looks at a file that was damaged before the page started, and then undoes the damage.
func corruptAfterRestart(p *tab, file storedFile) {
	p.pieceIs("corrupt")

	file.overwrite(p.t, file.intact)
	p.waits(`[...document.querySelectorAll("#piece-list tr")].every((row) => row.dataset.state === "intact")`)
}

func silentDamage(p *tab, dir string) {
	file := p.putFile(dir, "silent")
	p.pieceIs("intact")

	file.corrupt(p.t)
	p.pieceIs("corrupt")
}

// corruptAgain presses "corrupt a byte" three times. Each click must damage one more byte.
func corruptAgain(p *tab, dir string) {
	file := p.putFile(dir, "again")

	for click := range 3 {
		p.corruptPiece()
		content, err := os.ReadFile(file.path)
		require.NoError(p.t, err)

		damaged := 0
		for i, b := range content {
			if b != file.intact[i] {
				damaged++
			}
		}
		require.Equal(p.t, click+1, damaged, "damaged bytes")
		p.pieceIs("corrupt")
	}
}

// noRepairYet damages a shard right after its PUT. The page must not take that PUT for a repair.
func noRepairYet(p *tab) {
	p.put("fresh", 100_000)
	eval[chromedp.Void](p, `{
		window.states = [];
		const list = document.getElementById("piece-list");
		new MutationObserver(() => states.push(list.rows[0]?.dataset.state)).observe(list, {childList: true});
	}`)

	p.corruptPiece()
	p.pieceIs("corrupt")
	require.NotContains(p.t, eval[[]string](p, `states`), "repairing")
}

// resultEndsWithRepair checks that the row of a repaired shard no longer says that a byte was changed.
func resultEndsWithRepair(p *tab) {
	p.put("mended", 100_000)
	p.corruptPiece()
	p.pieceIs("corrupt")

	require.Contains(p.t, p.get("mended"), verified)
	p.pieceIs("intact")
	require.NotContains(p.t, p.text("#piece-list"), "was changed")
}

// piecesUnknown chooses an upload of two pieces, whose files only Elasticsearch knows, and stops Elasticsearch. The
// table must not go on showing what it can no longer verify.
func piecesUnknown(p *tab) {
	content := make([]byte, 9<<20) // a piece has at most 8 MiB
	p.patch(p.begin("film", content), 0, content)
	p.click(`[data-key="choose film"]`)
	p.sees("#pieces-note", "the first of 2 pieces")

	p.act("elasticsearch", "stop")
	p.sees("#pieces-note", "cannot find out")
	require.Empty(p.t, p.text("#piece-list"))

	p.click(button("start"))
	p.pieceIs("intact")
}
