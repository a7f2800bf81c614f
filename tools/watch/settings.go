package watch

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"gostore/tools/cluster"
)

// The numbers of services that startup.sh starts without flags. Lessons rely on them.
const (
	lessonDataServices = 6
	lessonAPIServices  = 2
)

// mismatch is a part of a lesson's start command that the running store lacks, such as KEEP_VERSIONS=1.
type mismatch struct {
	Want string
	Has  string // in its place; empty if the variable is not set
}

// lacks compares a store with a lesson's start command: the variables in front of it, and the numbers of services.
// Directories and ports may differ, because the page rewrites them.
func lacks(store *cluster.Cluster, start string) (missing []mismatch) {
	environment := slices.Concat(os.Environ(), store.API[0].Env)
	for want := range strings.FieldsSeq(start) {
		name, _, isVariable := strings.Cut(want, "=")
		if !isVariable {
			break
		}
		if has := variableIn(environment, name); has != want {
			missing = append(missing, mismatch{want, has})
		}
	}

	data := len(store.DataServices())
	if data == 0 { // chapter 1 is one program
		return missing
	}
	if data < lessonDataServices {
		missing = append(missing, flagMismatch("-n", lessonDataServices, data))
	}
	if len(store.API) < lessonAPIServices {
		missing = append(missing, flagMismatch("-a", lessonAPIServices, len(store.API)))
	}
	return missing
}

// variableIn returns the last NAME=VALUE for a name, which is the one that a process gets, or "" if there is none.
func variableIn(environment []string, name string) string {
	for _, variable := range slices.Backward(environment) {
		if strings.HasPrefix(variable, name+"=") {
			return variable
		}
	}
	return ""
}

func flagMismatch(flag string, want, has int) mismatch {
	return mismatch{Want: fmt.Sprint(flag, " ", want), Has: fmt.Sprint(flag, " ", has)}
}
