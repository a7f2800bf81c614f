package browser

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// formPage has a form that Go signs. The script puts a file of some size into it.
const formPage = `<!doctype html><meta charset="utf-8">
<form action="%s" method="post" enctype="multipart/form-data">
	<input name="key" value="in/${filename}"><input name="success_action_redirect">
	<input name="AWSAccessKeyId" value="gostore"><input name="policy" value="%s"><input name="signature" value="%s">
	<input name="file" type="file"><button name="go">Upload</button>
</form>
<p id="result"></p>
<script>
	const form = document.forms[0];
	function choose(name, size) {
		const chosen = new DataTransfer();
		chosen.items.add(new File(["x".repeat(size)], name));
		form.file.files = chosen.files;
	}
	async function send() {
		const response = await fetch(form.action, {method: "POST", body: new FormData(form)});
		result.textContent = response.status + " " + response.headers.get("Location") + " " + await response.text();
	}
	result.textContent = decodeURIComponent(location.search);
</script>`

// TestForm uploads files to S3 from a page of another origin: with a script that reads the response, and as a plain
// form that the store sends back to the application.
func TestForm(t *testing.T) {
	ci.Only(t)
	t.Setenv("ALLOWED_ORIGINS", "*")
	s, dir, first, secret := newSetup(t), t.TempDir(), reserve(t), rand.Text()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "root-secret"), []byte(secret), 0o600))
	s.startAt(t, "../../v12", dir, first)
	bucket := fmt.Sprintf("http://localhost:%d/photos", first+s3Offset)
	curl := func(method, path string) string {
		out, err := exec.CommandContext(t.Context(), "curl", "-fsS", "--noproxy", "*", "-X", method,
			"--user", "gostore:"+secret, "--aws-sigv4", "aws:amz:us-east-1:s3",
			"-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", bucket+path).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	curl(http.MethodPut, "")

	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [{"bucket": "photos"},
		["starts-with", "$key", "in/"], ["starts-with", "$success_action_redirect", ""], ["content-length-range", 1, 3000000]]}`,
		time.Now().Add(time.Hour).UTC().Format(time.RFC3339)))
	signature := hmac.New(sha1.New, []byte(secret))
	signature.Write([]byte(policy))
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, formPage, bucket, policy, base64.StdEncoding.EncodeToString(signature.Sum(nil))) // the tab may be closed
	}))
	defer app.Close()

	p := s.newTab(t)
	p.do(chromedp.Navigate(app.URL), chromedp.Evaluate[chromedp.Void](`choose("big", 30000000); void send()`))
	p.sees("#result", "EntityTooLarge")
	p.do(chromedp.Evaluate[chromedp.Void](`choose("cat", 3000000); void send()`))
	p.sees("#result", "204 "+bucket+"/in/cat")
	require.Len(t, curl(http.MethodGet, "/in/cat"), 3_000_000)
	p.do(chromedp.Evaluate[chromedp.Void](`choose("猫.txt", 3); void (form.success_action_redirect.value = location.href)`))
	p.click("button")
	back := chromedp.Evaluate[bool](`result.textContent.includes("key=in/猫.txt")`)
	require.Eventually(t, func() bool { yes, err := chromedp.Run(p.ctx, back); return err == nil && yes }, timeout, 20*time.Millisecond)
	require.Equal(t, "xxx", curl(http.MethodGet, "/in/%E7%8C%AB.txt"))
	require.NotContains(t, curl(http.MethodGet, ""), "in/big")
}
