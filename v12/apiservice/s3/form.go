package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

// form is an upload from an HTML form. A browser has no secret, so an application signs a policy
// for it, which says what the form may contain. The fields stand for the headers of a PUT, and the
// file for its body.
// https://docs.aws.amazon.com/AmazonS3/latest/API/RESTObjectPOST.html
type form struct {
	policy formPolicy
	fields http.Header

	body  *formBody
	parts *multipart.Reader // reads body

	file         *multipart.Part
	fileSize     int64        // bytes read so far
	skipRestOnce func() error // calls skipRest once, and then repeats its result
}

type postObjectResult struct {
	XMLName  xml.Name `xml:"PostResponse"`
	Location string
	Bucket   string
	Key      echoedKey
	ETag     string
}

// postObject stores the file like a PUT, and responds as the form asks.
func (s *Service) postObject(w http.ResponseWriter, r *request) error {
	if err := s.putObject(w, r); err != nil {
		return err
	}
	objectETag := w.Header().Get("ETag")
	w.Header().Set("Location", r.objectURL())

	if target := r.redirectURL(objectETag); target != "" {
		http.Redirect(w, r.Request, target, http.StatusSeeOther)
		return nil
	}

	switch r.Header.Get("success_action_status") {
	case "200":
		return nil
	case "201":
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusCreated)
		result := postObjectResult{Location: r.objectURL(), Bucket: r.bucket, Key: echoedKey(r.key), ETag: objectETag}
		return sendXML(w, result)
	default:
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
}

// redirectURL returns the page that the form wants the browser to show next, with the result of the
// upload in its query. It returns "" if the form names no valid, absolute URL.
func (r *request) redirectURL(objectETag string) string {
	// adoptFormFields has copied the fields of the form into r.Header.
	text := r.Header.Get("success_action_redirect")
	if text == "" {
		text = r.Header.Get("redirect")
	}
	target, err := url.Parse(text)
	if err != nil || !target.IsAbs() {
		return ""
	}

	result := "bucket=" + r.bucket + "&key=" + url.QueryEscape(r.key) + "&etag=" + url.QueryEscape(objectETag)
	if target.RawQuery != "" {
		target.RawQuery += "&"
	}
	target.RawQuery += result
	return target.String()
}

func (r *request) isForm() bool {
	isMultipart := strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "multipart/form-data")
	namesOnlyBucket := r.bucket != "" && r.key == "" && len(r.query) == 0
	return r.Method == http.MethodPost && isMultipart && namesOnlyBucket
}

// readForm reads the fields before the file, and sets r.form. It checks no signature yet.
func (r *request) readForm(w http.ResponseWriter) error {
	if err := http.NewResponseController(w).SetReadDeadline(r.began.Add(fieldsTimeout)); err != nil {
		return fmt.Errorf("set read deadline: %w", err)
	}

	rest := r.newBody(w)
	r.form = &form{
		fields: http.Header{},
		body:   &formBody{source: leadingFields{r.Body}, bytesLeft: maxFieldsSize},
	}

	// A handler must not change the original. Clone would copy all headers too.
	address := *r.URL
	r.Request = r.WithContext(r.Context())
	r.URL = &address
	r.Body = io.NopCloser(r.form.body)

	parts, err := r.MultipartReader()
	if err != nil {
		return errMalformedForm(err)
	}
	r.form.parts = parts
	if err := r.form.readFields(); err != nil {
		return errMalformedForm(err)
	}

	if r.form.fields.Get("Policy") == "" {
		return refuse("AccessDenied", "the form has no signed policy")
	}

	// The file comes next. It may be slow, and the policy limits its size.
	r.form.body.source = rest
	r.form.body.inFile = true
	r.form.skipRestOnce = sync.OnceValue(r.form.skipRest)
	return nil
}

// readFields adds fields to f.fields, except those named x-ignore-*, until it finds the file and
// sets f.file. It returns io.EOF if there is no file.
func (f *form) readFields() error {
	for {
		part, err := f.nextPart()
		if err != nil {
			return err
		}

		name := part.FormName()
		if strings.EqualFold(name, "file") {
			f.file = part
			return nil
		}

		value, err := io.ReadAll(part)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(strings.ToLower(name), "x-ignore-") {
			f.fields.Add(name, string(value))
		}
	}
}

// nextPart reads the header of the next part, and lets f.body limit it.
func (f *form) nextPart() (*multipart.Part, error) {
	f.body.headerItems = 0
	f.body.inHeader = true
	defer func() { f.body.inHeader = false }()

	return f.parts.NextRawPart()
}

// errMalformedForm returns the error for a client whose form could not be read.
func errMalformedForm(err error) error {
	if _, ok := errors.AsType[*httpd.Error](err); ok { // the client has timed out or left
		return err
	}
	return refuse("MalformedPOSTRequest", "the body must be multipart/form-data with one field file, "+
		"and at most %d bytes before it: %.200v", maxFieldsSize, err)
}

// adoptFormFields checks the fields against the signed policy, and turns them into the key and the
// headers of the request. It drops the real headers, because they are not signed.
func (r *request) adoptFormFields() error {
	if err := r.loadFormPolicy(); err != nil {
		return err
	}
	if err := r.form.expandFilename(); err != nil {
		return err
	}

	fields := r.form.fields
	header := http.Header{"X-Forwarded-Proto": r.Header["X-Forwarded-Proto"]}
	if err := copyFields(header, fields); err != nil {
		return err
	}

	r.key = fields.Get("Key")
	if r.key == "" {
		return refuse("InvalidArgument", "the form has no field key before its file")
	}
	if err := checkKey(r.key); err != nil {
		return err
	}

	fields.Set("Bucket", r.bucket) // the policy must allow the bucket in the URL
	if err := r.form.policy.checkFields(fields, r.began); err != nil {
		return err
	}

	if acl := fields["Acl"]; acl != nil {
		header["X-Amz-Acl"] = acl
	}
	r.Header = header
	r.URL.Path = strings.TrimSuffix(r.URL.Path, "/") + "/" + r.key
	return setTaggingHeader(header, fields.Get("Tagging"))
}

// loadFormPolicy sets the policy of the form. Verify its signature first: a stranger's JSON could
// take megabytes to parse.
func (r *request) loadFormPolicy() error {
	parsed, err := parseFormPolicy(r.form.fields.Get("Policy"))
	if err != nil {
		return err
	}

	r.form.policy = parsed
	return signature.CheckFormLifetime(r.form.fields, parsed.expires, r.began)
}

// expandFilename replaces ${filename} in all fields by the name of the uploaded file.
func (f *form) expandFilename() error {
	filename := f.file.FileName()
	if i := strings.LastIndexByte(filename, '\\'); i >= 0 { // some clients send a Windows path
		filename = filename[i+1:]
	}
	if err := checkKey(filename); err != nil {
		return err
	}

	size := 0
	for _, values := range f.fields {
		values[0] = strings.ReplaceAll(values[0], "${filename}", filename)

		size += len(values[0])
		if size > maxFieldsSize {
			return errMalformedForm(errors.New("the fields are too long with the name of the file in them"))
		}
	}
	return nil
}

// copyFields fills header with those fields of a form that stand for headers. It refuses a repeated
// field, and an invalid header.
func copyFields(header, fields http.Header) error {
	for name, values := range fields {
		isRepeated := len(values) > 1
		isHeader := values[0] != "" && !listHas(nonHeaderFields, name) // a browser also sends empty fields
		isValid := validFieldName.MatchString(name) && !strings.ContainsFunc(values[0], protocol.IsControl)
		if isRepeated || (isHeader && !isValid) {
			return refuse("InvalidArgument", "the field %.80q is repeated, or is not a valid header", name)
		}

		if isHeader {
			header[name] = values
		}
	}
	return nil
}

// nonHeaderFields do not become headers. X-Amz-Content-Sha256 could announce a body in chunks, but
// the file of a form never has any.
const nonHeaderFields = "Policy Tagging X-Amz-Content-Sha256"

var validFieldName = regexp.MustCompile(`^[\w.-]+$`)

// setTaggingHeader converts tags in XML, if there are any, to the header that a PUT would have.
func setTaggingHeader(header http.Header, tagsXML string) error {
	if tagsXML == "" {
		return nil
	}

	var body tagBody
	if err := decodeXML([]byte(tagsXML), &body); err != nil {
		return err
	}
	if body.TagSet == nil {
		return refuse("MalformedXML", "the field tagging has no TagSet")
	}
	if err := body.TagSet.refuseUnknown(); err != nil {
		return err
	}

	header.Set(buckets.TagsHeader, formatTags(body.TagSet.Tags))
	return nil
}

// Read reads the file. It returns io.EOF only if the policy allows its size, and the form is
// complete.
func (f *form) Read(p []byte) (int, error) {
	n, err := f.file.Read(p)
	f.fileSize += int64(n)
	if f.fileSize > f.policy.maxSize {
		return 0, refuse("EntityTooLarge", "the policy allows a file of at most %d bytes", f.policy.maxSize)
	}
	if err == nil {
		return n, nil
	}
	if err != io.EOF {
		return 0, errMalformedForm(err)
	}

	if f.fileSize < f.policy.minSize {
		return 0, refuse("EntityTooSmall", "the policy needs a file of at least %d bytes", f.policy.minSize)
	}
	if err := f.skipRestOnce(); err != nil {
		return n, err
	}
	return n, io.EOF
}

// skipRest ignores the fields after the file, as S3 does. Another file is an error.
func (f *form) skipRest() error {
	f.body.inFile = false
	f.body.bytesLeft = maxFieldsSize
	rest := form{fields: http.Header{}, body: f.body, parts: f.parts}

	err := rest.readFields()
	if err == io.EOF {
		return nil
	}
	if err != nil {
		return errMalformedForm(err)
	}
	return errMalformedForm(errors.New("there is a second file"))
}
