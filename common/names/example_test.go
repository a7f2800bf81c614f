package names_test

import (
	"fmt"

	"gostore/common/names"
)

// This example shows the name in a request's path, and its file name in chapters 1 and 2.
func Example() {
	paths := []string{"/objects/greeting", "/objects/2026%2Freport", "/objects/%61", "/objects/a/b", "/objects/.."}
	for _, path := range paths {
		name, err := names.FromPath(path)
		if err != nil {
			fmt.Println(err)
			continue
		}

		fileName, err := names.File(name)
		fmt.Println(name, fileName, err)
	}

	// Output:
	// greeting greeting <nil>
	// 2026/report 2026%2Freport <nil>
	// a a <nil>
	// invalid object name: it contains a slash: write it as %2F
	// invalid object name: ".." is not a name
}
