package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"gostore/chapter12/buckets"
)

// unconfigured returns the operations that read settings which this store does not have. Many tools ask for them before
// they do anything else, and expect the error that S3 returns for a bucket without the setting.
func unconfigured() map[string]operation {
	operations := map[string]operation{}
	for setting, code := range map[string]string{
		"cors":              "NoSuchCORSConfiguration",
		"encryption":        "ServerSideEncryptionConfigurationNotFoundError",
		"object-lock":       "ObjectLockConfigurationNotFoundError",
		"publicAccessBlock": "NoSuchPublicAccessBlockConfiguration",
		"replication":       "ReplicationConfigurationNotFoundError",
		"website":           "NoSuchWebsiteConfiguration",
	} {
		operations["GET /bucket?"+setting] = operation{"GetBucketSetting", read, func(http.ResponseWriter, *request) error {
			return refuse(code, "the bucket has no setting %s", setting)
		}}
	}
	return operations
}

type grantee struct {
	XSI         string `xml:"xmlns:xsi,attr"`
	Type        string `xml:"xsi:type,attr"`
	ID          string `xml:",omitempty"`
	DisplayName string `xml:",omitempty"`
	URI         string `xml:",omitempty"`
}

type grant struct {
	Grantee    grantee
	Permission string
}

// getACL returns the ACL of a bucket. Its objects have the same one.
func (s *Service) getACL(w http.ResponseWriter, r *request) error {
	if r.key != "" {
		if _, err := s.findVersion(w, r); err != nil {
			return err
		}
	}
	const xsi = "http://www.w3.org/2001/XMLSchema-instance"
	grants := []grant{{grantee{xsi, "CanonicalUser", r.settings.Owner, r.settings.Owner, ""}, "FULL_CONTROL"}}
	if r.settings.Public {
		grants = append(grants, grant{grantee{XSI: xsi, Type: "Group", URI: everybody}, "READ"})
	}
	return send(w, struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ AccessControlPolicy"`
		Owner   *owner
		Grants  []grant `xml:"AccessControlList>Grant"`
	}{Owner: r.owner(), Grants: grants})
}

// putACL sets the ACL of a bucket. For an object, checkACL has found that there is nothing to change.
func (s *Service) putACL(w http.ResponseWriter, r *request) error {
	acl, err := aclIn(r.Header, r.settings.Owner)
	switch {
	case err != nil:
	case acl == "" || r.ContentLength != 0:
		err = refuse("NotImplemented", "an ACL must be in the header X-Amz-Acl")
	case r.key != "":
		_, err = s.findVersion(w, r)
	case acl == ownerControls || (acl == publicRead) == r.settings.Public: // no change
	case !r.account.MayAdminister(r.bucket):
		err = r.needAdmin("change its ACL")
	default:
		err = s.set(r, func(b *buckets.Bucket) { b.Public = acl == publicRead })
	}
	return err
}

const (
	private, publicRead = "private", "public-read"
	ownerControls       = "bucket-owner-full-control" // true of every object here
	everybody           = "http://acs.amazonaws.com/groups/global/AllUsers"
)

// aclIn returns the ACL that a request names or spells out as grants, or "".
func aclIn(header http.Header, owner string) (acl string, err error) {
	acl = strings.Join(header["X-Amz-Acl"], ",")
	for name, values := range header {
		if !strings.HasPrefix(name, "X-Amz-Grant-") || isEmpty(values) {
			continue
		}
		switch grant := name + ": " + strings.ReplaceAll(strings.Join(values, ","), `"`, ""); {
		case header.Get("X-Amz-Acl") != "":
			return "", refuse("InvalidRequest", "a request can have an ACL or grants, not both")
		case grant == "X-Amz-Grant-Read: uri="+everybody:
			acl = publicRead
		case grant == "X-Amz-Grant-Full-Control: id="+owner:
			acl = cmp.Or(acl, private)
		default:
			return "", refuse("NotImplemented", "%.200s is not supported: give the account the bucket instead", grant)
		}
	}
	switch acl {
	case "", private, publicRead, ownerControls:
		return acl, nil
	case "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read", "log-delivery-write":
		return "", refuse("NotImplemented", "the ACL %s is not supported: use private or public-read", acl)
	}
	return "", refuse("InvalidArgument", "%.80q is not an ACL: use private or public-read", acl)
}

// checkACL refuses an ACL for an object unless its bucket has the same one. Otherwise a private file would be public,
// or a public one private, and the client would not know. A policy overrides the ACL private, as in S3.
func (r *request) checkACL() error {
	if r.key == "" {
		return nil
	}
	acl, err := aclIn(r.Header, r.settings.Owner)
	if acl == private && r.settings.Public || acl == publicRead && !r.settings.Public && !r.policyAllows() {
		err = refuse("NotImplemented", "an object cannot be %s in bucket %s: it has the ACL of its bucket", acl, r.bucket)
	}
	return err
}

type versioning struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ VersioningConfiguration"`
	Status  string   `xml:",omitempty"`
}

func (s *Service) getVersioning(w http.ResponseWriter, r *request) error {
	return send(w, versioning{Status: r.settings.Versioning})
}

func (s *Service) putVersioning(w http.ResponseWriter, r *request) error {
	var wanted struct {
		Status, MfaDelete string
		unknown
	}
	if err := s.decode(w, r, &wanted); err != nil {
		return err
	}
	if wanted.MfaDelete != "" && wanted.MfaDelete != "Disabled" {
		return refuse("NotImplemented", "MfaDelete is not supported: a deletion needs no second factor")
	}
	if wanted.Status != "Enabled" && wanted.Status != "Suspended" {
		return refuse("MalformedXML", "the status must be Enabled or Suspended")
	}
	if err := r.needAdmin("suspend versioning"); err != nil && wanted.Status == "Suspended" {
		return err
	}
	return s.set(r, func(b *buckets.Bucket) { b.Versioning = wanted.Status })
}
