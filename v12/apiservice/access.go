package main

import (
	"fmt"
	"net/http"
	"strings"

	"gostore/chapter12/apiservice/accounts"
	"gostore/chapter12/apiservice/s3"
	"gostore/common/httpd"
	"gostore/common/service"
)

// access has the settings that say how clients reach the two APIs. docs/v10.md explains them.
type access struct {
	accounts *accounts.File
	isOpen   bool // the native API needs no signature
	origins  string
	domains  []string
}

func readAccess(env *service.Env) (a access, err error) {
	file, native, domains := env.Optional("S3_ACCOUNTS"), env.Optional("NATIVE_API"), env.Optional("S3_DOMAIN")
	if native != "" && native != "open" {
		return a, fmt.Errorf("NATIVE_API=%.40q is not known: set it to open, or leave it unset", native)
	}
	if strings.ContainsAny(domains, ":/*") {
		return a, fmt.Errorf("S3_DOMAIN=%.80q is not a list of domains, such as s3.example.com: omit the port", domains)
	}
	a.isOpen, a.origins = file == "" || native == "open", env.Optional("ALLOWED_ORIGINS")
	for domain := range strings.FieldsSeq(strings.ReplaceAll(domains, ",", " ")) {
		a.domains = append(a.domains, strings.Trim(strings.ToLower(domain), "."))
	}
	if a.accounts, err = accounts.Open(file); err == nil {
		env.Metrics().AccountsInvalid(a.accounts.Err)
	}
	return a, err
}

// native returns the handler of the native API.
func (a access) native(routes http.Handler) http.Handler {
	if !a.isOpen {
		routes = a.accounts.Guard(maxBodies, routes)
	}
	return httpd.CORS(a.origins, routes)
}

// s3 returns the handler of the S3 API.
func (a access) s3(buckets *s3.Service) http.Handler {
	buckets.Accounts, buckets.Domains = a.accounts, a.domains
	return httpd.CORS(a.origins, buckets.Handler(maxBodies))
}
