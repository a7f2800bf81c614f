package maintenance

import (
	"fmt"
	"net/http"
	"syscall"

	"gostore/common/httpd"
)

// Used serves GET /used/, which returns the bytes in use on the file system of root, like df.
func Used(root string) http.Handler {
	get := func(w http.ResponseWriter, _ *http.Request) error {
		var disk syscall.Statfs_t
		if err := syscall.Statfs(root, &disk); err != nil {
			return fmt.Errorf("statfs %s: %w", root, err)
		}

		usedBlocks := disk.Blocks - disk.Bfree
		_, err := fmt.Fprint(w, usedBlocks*uint64(disk.Bsize))
		return err
	}
	return httpd.Methods{http.MethodGet: get}
}
