package s3

import (
	"encoding/xml"
	"net/http"
)

// unconfigured returns the operations that read settings which this store does not have. Many tools ask for them before
// they do anything else, and expect the error that S3 returns for a bucket without the setting.
func unconfigured() map[string]operation {
	operations := map[string]operation{}
	for setting, code := range map[string]string{
		"cors":              "NoSuchCORSConfiguration",
		"encryption":        "ServerSideEncryptionConfigurationNotFoundError",
		"object-lock":       "ObjectLockConfigurationNotFoundError",
		"policy":            "NoSuchBucketPolicy",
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
		if _, err := s.wanted(w, r); err != nil {
			return err
		}
	}
	const xsi, everybody = "http://www.w3.org/2001/XMLSchema-instance", "http://acs.amazonaws.com/groups/global/AllUsers"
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

func (s *Service) putACL(_ http.ResponseWriter, r *request) error {
	acl := r.Header.Get("X-Amz-Acl")
	if r.key != "" || acl != "private" && acl != "public-read" {
		return refuse("NotImplemented", "only a bucket has an ACL: private or public-read, in the header X-Amz-Acl")
	}
	return s.set(r, func(b *bucket) { b.Public = acl == "public-read" })
}

type versioning struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ VersioningConfiguration"`
	Status  string   `xml:",omitempty"`
}

func (s *Service) getVersioning(w http.ResponseWriter, r *request) error {
	return send(w, versioning{Status: r.settings.Versioning})
}

func (s *Service) putVersioning(_ http.ResponseWriter, r *request) error {
	var wanted struct{ Status string }
	if err := r.decode(&wanted); err != nil {
		return err
	}
	if wanted.Status != "Enabled" && wanted.Status != "Suspended" {
		return refuse("MalformedXML", "the status must be Enabled or Suspended")
	}
	return s.set(r, func(b *bucket) { b.Versioning = wanted.Status })
}
