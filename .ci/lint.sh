#!/usr/bin/env bash
# Runs gofmt, actionlint, and golangci-lint with .golangci.yml, which includes go vet. Checks go.work.sum too.
# Exits with 1 after printing the findings.
set -euo pipefail
cd "$(dirname "$0")/.."

version=v2.16.0 # a new version may find more: raise it in a separate commit
dir=${XDG_CACHE_HOME:-$HOME/.cache}/gostore/golangci-lint-$version-$(go env GOVERSION)
failed=()

if [ ! -x "$dir/golangci-lint" ]; then
	echo "lint: installing golangci-lint $version"
	GOBIN=$dir GOWORK=off go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version" \
		|| { echo "error: golangci-lint $version cannot be installed" >&2; exit 1; }
fi

# Editors and many go commands add missing checksums, which would leave a reader's clone modified.
sums_before=$(cat go.work.sum)
go mod download
if [ "$(cat go.work.sum)" != "$sums_before" ]; then
	echo "go mod download has added lines to go.work.sum: commit them" >&2
	failed+=(go.work.sum)
fi

unformatted=$(gofmt -l .)
if [ -n "$unformatted" ]; then
	printf 'gofmt would change:\n%s\n' "$unformatted" >&2
	failed+=(gofmt)
fi

# Without the two flags, the findings would depend on which other linters the machine has.
GOWORK=off go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 -shellcheck= -pyflakes= .github/workflows/*.yml ||
	failed+=(actionlint)

# A chapter that is missing in these lists would not be checked.
for chapter in v[0-9]*; do
	grep -qx "	./$chapter" go.work && grep -q "^ *chapter${chapter#v}: *" .golangci.yml ||
		{ echo "$chapter is missing in go.work or .golangci.yml" >&2; failed+=("list of chapters"); }
done

mapfile -t modules < <(go list -m -f '{{.Dir}}')
"$dir/golangci-lint" run "${modules[@]/%//...}" || failed+=(golangci-lint)

if [ ${#failed[@]} -gt 0 ]; then
	(IFS=,; echo "error: lint found something: ${failed[*]}" >&2)
	exit 1
fi
echo "lint: nothing found"
