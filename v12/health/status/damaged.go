package status

import (
	"maps"
	"slices"
)

// Damaged has the files that are known to be corrupt, by the hash of their blob in hex. It is saved
// with the report, because a corrupt file on a read-only disk stays there.
type Damaged map[string][]File

// File is a shard file on a data service.
type File struct {
	Shard   int    `json:"shard"`
	Address string `json:"address"`
}

// SetCorrupt records whether a file of a blob is corrupt. It counts each corrupt file once.
func (s *State) SetCorrupt(hexHash string, file File, isCorrupt bool) {
	s.Update(func(r *Report) {
		wasCorrupt := slices.Contains(r.Damaged[hexHash], file)
		if isCorrupt == wasCorrupt {
			return
		}

		files := slices.Clone(r.Damaged[hexHash])
		if isCorrupt {
			files = append(files, file)
			r.Corrupt++
		} else {
			files = slices.DeleteFunc(files, func(other File) bool { return other == file })
		}
		r.Damaged = r.Damaged.with(hexHash, files)
	})
}

// with returns a copy of d in which a blob has exactly these corrupt files.
func (d Damaged) with(hexHash string, files []File) Damaged {
	changed := Damaged{}
	maps.Copy(changed, d)

	if len(files) == 0 {
		delete(changed, hexHash)
	} else {
		changed[hexHash] = files
	}
	return changed
}
