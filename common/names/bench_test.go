package names

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const typicalName = "photos/2026/夏/海 1.jpg"

func BenchmarkFromPath(b *testing.B) {
	path := "/objects/" + Segment(typicalName)
	b.ReportAllocs()
	for b.Loop() {
		_, err := FromPath(path)
		require.NoError(b, err)
	}
}

func BenchmarkSegment(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		Segment(typicalName)
	}
}

func BenchmarkFile(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		_, err := File(typicalName)
		require.NoError(b, err)
	}
}
