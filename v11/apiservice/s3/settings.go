package s3

import (
	"encoding/xml"
	"net/http"
	"strings"

	"gostore/chapter11/buckets"
)

type versioningResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ VersioningConfiguration"`
	Status  string   `xml:",omitempty"`
}

func (s *Service) getVersioning(w http.ResponseWriter, r *request) error {
	return sendXML(w, versioningResult{Status: r.settings.Versioning})
}

type versioningBody struct {
	Status    string
	MfaDelete string
	unknownXML
}

func (s *Service) putVersioning(w http.ResponseWriter, r *request) error {
	var wanted versioningBody
	if err := s.readXML(w, r, &wanted); err != nil {
		return err
	}

	if wanted.MfaDelete != "" && wanted.MfaDelete != "Disabled" {
		return refuse("NotImplemented", "MfaDelete is not supported: a deletion needs no second factor")
	}
	if wanted.Status != "Enabled" && wanted.Status != "Suspended" {
		return refuse("MalformedXML", "the status must be Enabled or Suspended")
	}

	err := s.changeBucket(r, func(bucket *buckets.Bucket) { bucket.Versioning = wanted.Status })
	if err != nil {
		return err
	}

	buckets.AwaitCaches() // or another API service could still destroy old versions
	return nil
}

// The access control lists (ACLs) that the store supports.
const (
	aclPrivate       = "private"
	aclOwnerControls = "bucket-owner-full-control" // true of every object here
)

type aclResult struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ AccessControlPolicy"`
	Owner   *owner
	Grants  []grant `xml:"AccessControlList>Grant"`
}

type grantee struct {
	XSI         string `xml:"xmlns:xsi,attr"`
	Type        string `xml:"xsi:type,attr"`
	ID          string `xml:",omitempty"`
	DisplayName string `xml:",omitempty"`
}

type grant struct {
	Grantee    grantee
	Permission string
}

// getACL sends the ACL of a bucket. Its objects have the same one.
func (s *Service) getACL(w http.ResponseWriter, r *request) error {
	if r.key != "" {
		if _, err := s.findVersion(r); err != nil {
			return err
		}
	}

	const xsi = "http://www.w3.org/2001/XMLSchema-instance"
	bucketOwner := grantee{XSI: xsi, Type: "CanonicalUser", ID: r.settings.Owner, DisplayName: r.settings.Owner}
	grants := []grant{{Grantee: bucketOwner, Permission: "FULL_CONTROL"}}

	return sendXML(w, aclResult{Owner: r.bucketOwner(), Grants: grants})
}

// putACL changes nothing, because all buckets and objects are private. It only checks the request.
func (s *Service) putACL(_ http.ResponseWriter, r *request) error {
	acl, err := parseACL(r.Header, r.settings.Owner)
	if err != nil {
		return err
	}
	if acl == "" || r.ContentLength != 0 {
		return refuse("NotImplemented", "an ACL must be in the header X-Amz-Acl, and only chapter 12 has public ones")
	}

	if r.key != "" {
		_, err := s.findVersion(r)
		return err
	}
	return nil
}

// parseACL returns the ACL that a request names or spells out as grants, or "".
func parseACL(header http.Header, ownerID string) (string, error) {
	acl := strings.Join(header["X-Amz-Acl"], ",")

	for name, values := range header {
		if !strings.HasPrefix(name, "X-Amz-Grant-") || isEmptyHeader(values) {
			continue
		}
		if header.Get("X-Amz-Acl") != "" {
			return "", refuse("InvalidRequest", "a request can have an ACL or grants, not both")
		}

		grantees := strings.ReplaceAll(strings.Join(values, ","), `"`, "")
		line := name + ": " + grantees
		if line != "X-Amz-Grant-Full-Control: id="+ownerID {
			return "", refuse("NotImplemented", "%.200s is not supported: only chapter 12 has other accounts", line)
		}
		acl = aclPrivate
	}

	switch acl {
	case "", aclPrivate, aclOwnerControls:
		return acl, nil
	case "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read", "log-delivery-write":
		return "", refuse("NotImplemented",
			"the ACL %s is not supported: use private, or public-read in chapter 12", acl)
	}
	return "", refuse("InvalidArgument", "%.80q is not an ACL: use private", acl)
}

// checkObjectACL refuses an ACL for an object unless it is private, like its bucket.
func (r *request) checkObjectACL() error {
	if r.key == "" {
		return nil
	}

	_, err := parseACL(r.Header, r.settings.Owner)
	return err
}

// missingSettingOperations returns the operations that read settings which this store does not
// have. Many tools ask for them before they do anything else, and expect the error that S3 returns
// for a bucket without the setting.
func missingSettingOperations() map[string]operation {
	codeBySetting := map[string]string{
		"cors":              "NoSuchCORSConfiguration",
		"encryption":        "ServerSideEncryptionConfigurationNotFoundError",
		"object-lock":       "ObjectLockConfigurationNotFoundError",
		"publicAccessBlock": "NoSuchPublicAccessBlockConfiguration",
		"replication":       "ReplicationConfigurationNotFoundError",
		"website":           "NoSuchWebsiteConfiguration",
	}

	operations := map[string]operation{}
	for setting, code := range codeBySetting {
		handle := func(http.ResponseWriter, *request) error {
			return refuse(code, "the bucket has no setting %s", setting)
		}
		operations["GET /bucket?"+setting] = operation{name: "GetBucketSetting", handle: handle}
	}
	return operations
}
