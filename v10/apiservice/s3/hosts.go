package s3

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// anyDomain, as the only domain, means that the bucket is always in the path.
const anyDomain = "*"

var validDomain = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*$`)

// containerHost matches the names under which Docker and Kubernetes reach the store. With one more
// label in front, a name is ambiguous: that label may be a bucket or a pod.
var containerHost = regexp.MustCompile(`^(host\.docker\.internal|[\w-]+\.[\w-]+\.svc(\.cluster\.local)?)$`)

// bucketInHost returns the bucket in a host name, or "" if the bucket is in the path. It refuses an
// unknown host, which may or may not begin with a bucket: a wrong guess would put the object into
// another bucket.
func (s *Service) bucketInHost(hostAndPort string) (string, error) {
	if slices.Contains(s.Domains, anyDomain) {
		return "", nil
	}

	address := url.URL{Host: hostAndPort}
	host := strings.ToLower(address.Hostname())
	host = strings.TrimSuffix(host, ".")

	if _, err := netip.ParseAddr(host); err == nil {
		return "", nil // an IP address
	}
	if !strings.Contains(host, ".") || slices.Contains(s.Domains, host) {
		return "", nil
	}

	// A bucket may contain dots, so try each dot. The longest domain comes first.
	for i, c := range host {
		if c != '.' || i == 0 {
			continue
		}
		domain := host[i+1:]
		if domain == "localhost" || slices.Contains(s.Domains, domain) {
			return host[:i], nil
		}
	}

	if containerHost.MatchString(host) {
		return "", nil
	}
	return "", refuse("InvalidRequest", "the host %.255q is not known: add the store's domain to S3_DOMAIN", host)
}

// ParseDomains checks the items of S3_DOMAIN, and returns them as Service.Domains needs them.
func ParseDomains(items []string) ([]string, error) {
	if len(items) == 1 && items[0] == anyDomain {
		return items, nil
	}

	var domains []string
	for i, item := range items {
		domain := strings.Trim(item, ".")
		if !validDomain.MatchString(domain) {
			return nil, fmt.Errorf("item %d is not a domain such as s3.example.com, "+
				"in ASCII and without a port; * must stand alone", i+1)
		}
		domains = append(domains, strings.ToLower(domain))
	}
	return domains, nil
}
