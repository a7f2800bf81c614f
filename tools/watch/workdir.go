package watch

import "regexp"

// workdir follows the cd commands of a lesson, in the order in which they are printed. The page runs each command in
// the directory that it has in that order, so a second click or a new shell cannot move it elsewhere.
//
// Directories are words of the shell, with their quotes. A lesson's cd names an absolute path or "$OLDPWD".
type workdir struct {
	current, previous string
}

// follow applies each cd in a command line.
func (w *workdir) follow(line string) {
	cd := regexp.MustCompile(`(?:^|&& |; )cd ((?:'[^']*'|\\.|[^\s;&'\\])+)`)
	for _, found := range cd.FindAllStringSubmatch(line, -1) {
		to := found[1]
		if to == `"$OLDPWD"` {
			to = w.previous
		}
		w.current, w.previous = to, w.current
	}
}
