package native

import (
	"net/http"
	"strconv"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/tenants/quota"
	"gostore/common/budget"
	"gostore/common/httpd"
)

// put stores the body, checks that it has the announced hash, and then adds a version to the
// metadata. So every visible version has its blob: the stored bytes, named by their hash.
//
// If put cannot add the version, the maintenance program later removes the unused blob.
func (h *Service) put(w http.ResponseWriter, r *http.Request) error {
	version, blobHash, err := protocol.ParsePut(r)
	if err != nil {
		return err
	}

	// Check If-Match and If-None-Match early, before the client sends the body.
	// They are checked again when the version is added.
	precondition := protocol.ConditionOf(r.Header)
	if _, err := h.Leases.CheckCondition(r.Context(), version.Name, precondition); err != nil {
		return err
	}

	write := quota.Write{Name: version.Name, Size: version.Size, Versioned: true, Unsigned: true}
	claim, err := h.Quotas.Claim(r.Context(), write)
	if err != nil {
		return err
	}
	defer claim.Release()

	releaseMemory, err := budget.Take(r.Context(), objects.PutCost(version.Size))
	if err != nil {
		return err
	}
	defer releaseMemory()

	body := claim.Reader(httpd.NewBody(w, r))
	number, err := h.Objects.Put(r.Context(), version, blobHash, body, precondition)
	if err != nil {
		return err
	}
	claim.Complete(version.Size)

	w.Header().Set("X-Object-Version", strconv.FormatInt(number, 10))
	return nil
}
