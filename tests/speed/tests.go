// Package speed tests the shortcuts of chapter 9 and later ones: the fast path for objects of up to 1 MiB, tiny objects
// with fewer than six shards, and the system calls for large ones. It counts requests and never measures time. A
// chapter runs these tests with the suite.
package speed

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(9, []suite.Test{
		{Name: "SmallObjectTakesOneRequestAShard", Run: smallObjectTakesOneRequestAShard, Needs: suite.OwnStore},
		{Name: "SmallObjectOfOtherEncoding", Run: smallObjectOfOtherEncoding},
		{Name: "SmallObjectForged", Run: smallObjectForged},
		{Name: "SmallObjectsElsewhere", Run: smallObjectsElsewhere, Needs: suite.OwnStore},
		{Name: "TinyObjectsTwoDown", Run: tinyObjectsTwoDown, Needs: suite.OwnStore},
		{Name: "TinyObjectsTwoCorrupt", Run: tinyObjectsTwoCorrupt, Needs: suite.OwnStore},
		{Name: "TinyObjectsThreeDown", Run: tinyObjectsThreeDown, Needs: suite.OwnStore},
		{Name: "TinyObjectLosesCopies", Run: tinyObjectLosesCopies, Needs: suite.OwnStore},
		{Name: "WrongSizeRemovesNothing", Run: wrongSizeRemovesNothing, Needs: suite.OwnStore},
		{Name: "FilesGoThroughTheKernel", Run: filesGoThroughTheKernel, Needs: suite.Exclusive},
	})
}
