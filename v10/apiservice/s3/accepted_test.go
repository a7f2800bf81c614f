package s3

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAcceptedNames checks that the two tables agree. After a typo, an operation would refuse its own parameters.
func TestAcceptedNames(t *testing.T) {
	left := acceptedInputs()
	for _, b := range new(Service).supportedOperations() {
		delete(left, b.name)
	}
	require.Empty(t, left)
}
