package signature

import "strings"

// Version 2 joins parameters with & and headers with line feeds, and escapes neither. So the holder
// of a link can cut the signed text differently, and the signature stays valid: a%26versionId%3D1 is
// signed like a&versionId=1. We cannot know which one the signer meant, so we refuse both.

func errAmbiguous(name string) error {
	return refuse("AccessDenied", "%.80q is ambiguous in Signature Version 2: set the client to Version 4", name)
}

// hidesParameter reports whether a parameter may have been joined from several. The link to an old
// version would then return the newest one. Any other & is harmless, as in the file name Q&A.pdf.
//
// A line feed could hide all lines that follow a Content-Type, including the real path.
func hidesParameter(name, value string) bool {
	if strings.ContainsAny(name, "&=\n") || strings.Contains(value, "\n") {
		return true
	}

	parts := strings.Split(value, "&")
	for _, part := range parts[1:] {
		hidden, _, _ := strings.Cut(part, "=")
		if isSignedWithoutValue(hidden) || isSignedWithValue(hidden) {
			return true
		}
	}
	return false
}

// checkParameterOrder refuses a parameter that may have been cut from the value of a response-*.
// Applications let their users choose such values, above all the name of a download. covered has the
// signed parameters as NAME or NAME=VALUE, in the order in which they are signed.
//
// It accepts a type after a file name. The caller of VerifyV2 must refuse that unless the object has
// this type anyway.
func checkParameterOrder(covered []string) error {
	previous := ""
	for _, parameter := range covered {
		name, _, _ := strings.Cut(parameter, "=")

		isTypeAfterName := previous == "response-content-disposition" && name == "response-content-type"
		if strings.HasPrefix(previous, "response-") && !isTypeAfterName {
			return errAmbiguous(previous + "=...&" + name)
		}
		previous = name
	}
	return nil
}

// checkHeaderLines refuses a source or a lock that may have been cut from a checksum or from
// metadata. Applications take those from their users, and boto3 signs them even with line feeds.
func checkHeaderLines(lines []string) error {
	followsUserText := false
	for _, line := range lines {
		name, _, _ := strings.Cut(line, ":")

		isSourceOrLock := name == "x-amz-copy-source" || strings.HasPrefix(name, "x-amz-object-lock-")
		if followsUserText && isSourceOrLock {
			return errAmbiguous(name)
		}
		if strings.HasPrefix(name, "x-amz-checksum-") || strings.HasPrefix(name, "x-amz-meta-") {
			followsUserText = true
		}
	}
	return nil
}
