package s3

import (
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"math"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"gostore/chapter12/apiservice/objects"
	"gostore/common/httpd"
)

// form is an upload from an HTML form. A browser has no secret, so an application signs a policy for it, which says
// what the form may contain. The fields stand for the headers of a PUT, and the file for its body.
// https://docs.aws.amazon.com/AmazonS3/latest/API/RESTObjectPOST.html
type form struct {
	formPolicy
	fields http.Header
	body   io.LimitedReader // no limit inside the file
	parts  *multipart.Reader
	file   *multipart.Part
	size   int64        // bytes read from file
	end    func() error // calls skipRest once
}

// postObject stores the file like a PUT, and responds as the form asks.
func (s *Service) postObject(w http.ResponseWriter, r *request) error {
	if err := s.putObject(w, r); err != nil {
		return err
	}
	tag := w.Header().Get("ETag")
	w.Header().Set("Location", r.location())
	to, err := url.Parse(cmp.Or(r.Header.Get("success_action_redirect"), r.Header.Get("redirect")))
	switch status := r.Header.Get("success_action_status"); {
	case err == nil && to.IsAbs():
		result := "bucket=" + r.bucket + "&key=" + url.QueryEscape(r.key) + "&etag=" + url.QueryEscape(tag)
		to.RawQuery = strings.TrimPrefix(to.RawQuery+"&"+result, "&")
		http.Redirect(w, r.Request, to.String(), http.StatusSeeOther)
	case status == "201":
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusCreated)
		return send(w, struct {
			XMLName                     xml.Name `xml:"PostResponse"`
			Location, Bucket, Key, ETag string
		}{Location: r.location(), Bucket: r.bucket, Key: r.key, ETag: tag})
	case status != "200":
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// maxFields is the size in bytes of all that comes before the file, and again of all that comes after it.
const maxFields = 20 << 10

func (r *request) isForm() bool {
	isMultipart := strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "multipart/form-data")
	return isMultipart && r.Method == http.MethodPost && r.bucket != "" && r.key == "" && len(r.query) == 0
}

// readForm reads the fields before the file. It checks no signature yet.
func (r *request) readForm(w http.ResponseWriter) (err error) {
	f := &form{fields: http.Header{}, body: io.LimitedReader{R: httpd.NewBody(w, r.Request), N: maxFields}}
	r.Request, r.form = r.Clone(r.Context()), f
	r.Body = io.NopCloser(&f.body)
	if f.parts, err = r.MultipartReader(); err == nil {
		err = f.readFields()
	}
	if err != nil {
		return errMalformedForm(err)
	}
	if f.fields.Get("Policy") == "" {
		return refuse("AccessDenied", "the form has no signed policy")
	}
	f.body.N, f.end = math.MaxInt64, sync.OnceValue(f.skipRest)
	f.formPolicy, err = parseFormPolicy(f.fields.Get("Policy"))
	return err
}

// readFields reads fields until it finds a file. It returns io.EOF if there is none.
func (f *form) readFields() error {
	for {
		part, err := f.parts.NextRawPart()
		if err != nil {
			return err
		}
		if strings.EqualFold(part.FormName(), "file") {
			f.file = part
			return nil
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return err
		}
		if name := part.FormName(); !strings.HasPrefix(strings.ToLower(name), "x-ignore-") {
			f.fields.Add(name, string(value))
		}
	}
}

func errMalformedForm(err error) error {
	if errors.As(err, new(*httpd.Error)) { // the client has stalled or left
		return err
	}
	return refuse("MalformedPOSTRequest", "the body must be multipart/form-data with one field file, "+
		"and at most %d bytes before it: %.200v", maxFields, err)
}

// adoptFields checks the fields against the signed policy, and turns them into the key and the headers of the request.
// Nobody has signed the real headers.
func (r *request) adoptFields() error {
	f, header := r.form, http.Header{"X-Forwarded-Proto": r.Header["X-Forwarded-Proto"]}
	filename := f.file.FileName()
	filename = filename[strings.LastIndexByte(filename, '\\')+1:] // some clients send a path of Windows
	if err := checkKey(filename); err != nil {
		return err
	}
	for name, values := range f.fields {
		values[0] = strings.ReplaceAll(values[0], "${filename}", filename)
		isHeader := values[0] != "" && !has(notHeaders, name) // a browser also sends empty fields
		isValid := fieldName.MatchString(name) && !strings.ContainsFunc(values[0], objects.IsControl)
		if len(values) > 1 || isHeader && !isValid {
			return refuse("InvalidArgument", "the field %.80q is repeated, or is not a valid header", name)
		}
		if isHeader {
			header[name] = values
		}
	}
	if r.key = f.fields.Get("Key"); r.key == "" {
		return refuse("InvalidArgument", "the form has no field key before its file")
	}
	f.fields.Set("Bucket", r.bucket)
	if err := cmp.Or(checkKey(r.key), f.check(f.fields, r.began)); err != nil {
		return err
	}
	if acl := f.fields["Acl"]; acl != nil {
		header["X-Amz-Acl"] = acl
	}
	r.Header, r.URL.Path = header, strings.TrimSuffix(r.URL.Path, "/")+"/"+r.key
	return adoptTags(header, f.fields.Get("Tagging"))
}

// notHeaders are the fields that do not become headers. A file has no framing.
const notHeaders = "Policy Tagging X-Amz-Content-Sha256"

var fieldName = regexp.MustCompile(`^[\w.-]+$`)

// adoptTags converts tags in XML, if there are any, to a header.
func adoptTags(header http.Header, text string) error {
	var tags tagBody
	if text == "" {
		return nil
	}
	if err := xml.Unmarshal([]byte(text), &tags); err != nil || tags.TagSet == nil {
		return refuse("MalformedXML", "the field tagging is not XML with a TagSet")
	}
	header.Set(taggingHeader, formatTags(tags.TagSet.Tag))
	return cmp.Or(tags.check(), tags.TagSet.check())
}

// Read reads the file. It returns io.EOF only if the policy allows its size, and the form is complete.
func (f *form) Read(p []byte) (int, error) {
	n, err := f.file.Read(p)
	switch f.size += int64(n); {
	case f.size > f.maxSize:
		return 0, refuse("EntityTooLarge", "the policy allows a file of at most %d bytes", f.maxSize)
	case err == nil:
		return n, nil
	case !errors.Is(err, io.EOF):
		return 0, errMalformedForm(err)
	case f.size < f.minSize:
		return 0, refuse("EntityTooSmall", "the policy needs a file of at least %d bytes", f.minSize)
	}
	return n, f.end()
}

// skipRest ignores the fields after the file, as S3 does. It returns io.EOF unless there is another file.
func (f *form) skipRest() error {
	rest := form{fields: http.Header{}, parts: f.parts}
	f.body.N = maxFields
	if err := rest.readFields(); err != io.EOF { //nolint:errorlint // a wrapped io.EOF means that the form is cut off
		return errMalformedForm(cmp.Or(err, errors.New("there is a second file")))
	}
	return io.EOF
}
