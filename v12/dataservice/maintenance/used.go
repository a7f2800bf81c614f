package maintenance

import (
	"fmt"
	"net/http"

	"gostore/common/files"
	"gostore/common/httpd"
)

// Used serves GET /used/, which returns the bytes in use on the file system of root, like df.
func Used(root string) http.Handler {
	get := func(w http.ResponseWriter, _ *http.Request) error {
		space, err := files.SpaceAt(root)
		if err != nil {
			return err
		}

		_, err = fmt.Fprint(w, space.Used)
		return err
	}
	return httpd.Methods{http.MethodGet: get}
}
