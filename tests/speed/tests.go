// Package speed tests the shortcuts of chapter 9 and later ones: the fast path for objects of up to 1 MiB, tiny objects
// with fewer than six shards, and the system calls for large ones. It counts requests and never measures time. A
// chapter runs these tests with the suite.
package speed

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return suite.Since(9, []suite.Test{
		{Name: "SmallObjectTakesOneRequestAShard", Run: smallObjectTakesOneRequestAShard},
		{Name: "SmallObjectOfOtherEncoding", Run: smallObjectOfOtherEncoding},
		{Name: "SmallObjectForged", Run: smallObjectForged},
		{Name: "SmallObjectsElsewhere", Run: smallObjectsElsewhere, Needs: suite.Exclusive},
		{Name: "TinyObjectsTwoDown", Run: tinyObjectsTwoDown, Needs: suite.Exclusive},
		{Name: "TinyObjectsTwoCorrupt", Run: tinyObjectsTwoCorrupt, Needs: suite.Exclusive},
		{Name: "TinyObjectsThreeDown", Run: tinyObjectsThreeDown, Needs: suite.Exclusive},
		{Name: "TinyObjectLosesCopies", Run: tinyObjectLosesCopies, Needs: suite.Exclusive},
		{Name: "WrongSizeRemovesNothing", Run: wrongSizeRemovesNothing, Needs: suite.Exclusive},
		{Name: "FilesGoThroughTheKernel", Run: filesGoThroughTheKernel, Needs: suite.Exclusive},
	})
}
