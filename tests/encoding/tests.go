// Package encoding tests chapter 7 and later ones with shard files that another encoder might have written. A chapter
// runs these tests with the suite.
package encoding

import "gostore/tests/suite"

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return append(suite.Since(7, []suite.Test{
		{Name: "OtherEncoding", Run: otherEncoding},
		{Name: "Bomb", Run: bomb, Needs: suite.OwnStore},
		{Name: "WrongFrames", Run: wrongFrames},
		{Name: "TablesCorrupt", Run: tablesCorrupt},
		{Name: "RangeOfMismatchedBlock", Run: rangeOfMismatchedBlock},
		{Name: "FramesOfTheClient", Run: framesOfTheClient},
	}), suite.Since(8, []suite.Test{
		{Name: "ScanMakesOneEncoding", Run: scanMakesOneEncoding, Needs: suite.OwnStore | suite.Simulated},
	})...)
}
