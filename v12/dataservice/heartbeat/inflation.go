package heartbeat

import "gostore/common/files"

// Inflation returns the factor by which releases before 2.0 overstated the weight of the disk at
// root. It is 1 for most file systems, and if the operator has set the weight.
func Inflation(root string, weight int64) (int64, error) {
	if weight != BySize {
		return 1, nil
	}

	disk, err := files.SpaceAt(root)
	return disk.BlocksPerTransfer, err
}
