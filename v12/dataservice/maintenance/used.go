package maintenance

import (
	"fmt"
	"net/http"

	"gostore/chapter12/dataservice/probe"
	"gostore/common/httpd"
)

// Used serves GET /used/, which returns the bytes in use on the file system of root, like df.
func Used(root string) http.Handler {
	get := func(w http.ResponseWriter, _ *http.Request) error {
		used, err := probe.UsedBytes(root)
		if err != nil {
			return err
		}

		_, err = fmt.Fprint(w, used)
		return err
	}
	return httpd.Methods{http.MethodGet: get}
}
