// Package speed tests the shortcuts of chapter 9 and later ones: the fast path for objects of up to 1 MiB, tiny objects
// with fewer than six shards, and the system calls for large ones. It counts requests, and measures only simulated
// time. A chapter runs these tests with the suite.
package speed

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	const simulated = suite.OwnStore | suite.Simulated

	shortcuts := suite.Since(9, []suite.Test{
		{Name: "SmallObjectTakesOneRequestAShard", Run: smallObjectTakesOneRequestAShard, Needs: simulated},
		{Name: "SmallObjectOfOtherEncoding", Run: smallObjectOfOtherEncoding},
		{Name: "SmallObjectForged", Run: smallObjectForged},
		{Name: "SmallObjectsElsewhere", Run: smallObjectsElsewhere, Needs: simulated},
		{Name: "TinyObjectsTwoDown", Run: tinyObjectsTwoDown, Needs: simulated},
		{Name: "TinyObjectsTwoCorrupt", Run: tinyObjectsTwoCorrupt, Needs: simulated},
		{Name: "TinyObjectsThreeDown", Run: tinyObjectsThreeDown, Needs: simulated},
		{Name: "TinyObjectLosesCopies", Run: tinyObjectLosesCopies, Needs: simulated},
		{Name: "WrongSizeRemovesNothing", Run: wrongSizeRemovesNothing, Needs: simulated},
		{Name: "FilesGoThroughTheKernel", Run: filesGoThroughTheKernel, Needs: suite.Exclusive},
	})
	return append(shortcuts, suite.Since(12, guessTests())...)
}
