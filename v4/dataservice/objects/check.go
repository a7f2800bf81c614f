package objects

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"gostore/common/httpd"
)

// checkBlob verifies a file, but does not send it. The error is a 404 if the file is missing,
// corrupt or unreadable.
func (h *handler) checkBlob(_ http.ResponseWriter, r *http.Request) error {
	name, err := nameOf(r)
	if err != nil {
		return err
	}

	err = h.store.Check(name)
	if errors.Is(err, fs.ErrNotExist) {
		return httpd.Errorf(http.StatusNotFound, "there is no such content")
	}
	if httpd.IsUnavailable(err) { // the file cannot be read now, but it may be intact
		return err
	}
	if err != nil {
		responseErr := httpd.Errorf(http.StatusNotFound, "the content is corrupt or cannot be read")
		return fmt.Errorf("%w: %w", responseErr, err)
	}
	return nil
}
