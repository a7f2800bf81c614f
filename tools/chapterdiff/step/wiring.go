package step

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// takeMovedWiring compares each PROGRAM/main.go with PROGRAM/app/app.go, if the later chapter has
// moved the wiring there. It removes both from the copies in dir, so that the rest can be compared.
// git would not find this move, because a short main.go stays.
func (s *Step) takeMovedWiring(ctx context.Context, dir string) ([]File, error) {
	copies := os.DirFS(dir)
	mains, err := fs.Glob(copies, s.From+"/*/main.go")
	if err != nil {
		return nil, err
	}

	var moved []File
	for _, from := range mains {
		app := path.Join(inChapter(path.Dir(from)), "app/app.go")
		to := path.Join(s.To, app)
		if !exists(copies, to) || exists(copies, path.Join(s.From, app)) {
			continue
		}

		files, err := changes(ctx, dir, from, to)
		if err != nil {
			return nil, err
		}
		moved = append(moved, files...)

		for _, file := range []string{from, to} {
			if err := os.Remove(filepath.Join(dir, file)); err != nil {
				return nil, err
			}
		}
	}
	return moved, nil
}

func exists(files fs.FS, name string) bool {
	_, err := fs.Stat(files, name)
	return err == nil
}
