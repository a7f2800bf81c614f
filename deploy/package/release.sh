#!/usr/bin/env bash
# Builds chapter 12's archives and packages, with checksums. It needs only Go, on Linux or macOS.
#
#	[VERSION=v1.0.0] [TARGETS=linux/amd64] release.sh [DIR]
#
# The files replace those of an earlier run in DIR, which defaults to dist in the repository.
# VERSION is the tag that is being released. It must agree with the source: see version.sh.
set -euo pipefail
umask 022

nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 # later ones need a newer Go than go.work names
targets=${TARGETS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}
root=$(cd "$(dirname "$0")/../.." && pwd)
export CGO_ENABLED=0

main() {
	local out=${1:-$root/dist}
	local target

	VERSION=$("$root/deploy/package/version.sh")
	export VERSION

	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	mkdir -p "$work/files" "$out"
	rm -f "$out"/gostore_*.{tar.gz,deb,rpm} "$out/SHA256SUMS"

	for target in $targets; do
		echo "building $VERSION for $target"
		build "${target%/*}" "${target#*/}"
	done
	write_checksums

	mv "$work"/files/* "$out"
	echo "the files are in $out"
}

# build OS ARCH makes the archive, and for Linux the packages too.
build() (
	os=$1
	arch=$2
	name=gostore_${VERSION}_${os}_$arch
	cd "$root"

	for program in gostore gostore-{apiservice,dataservice,maintenance,admin}; do
		GOOS=$os GOARCH=$arch go build -trimpath -ldflags "-w -X gostore/common/service.version=$VERSION" \
			-o "$work/$name/$program" "./v12/${program#gostore-}"
	done
	GOOS=$os GOARCH=$arch deploy/package/licenses.sh >"$work/$name/LICENSE"
	deploy/package/manual.sh "$work/$name"
	archive "$name"

	if [ "$os" = linux ]; then
		for format in deb rpm; do
			ARCH=$arch PROGRAMS=$work/$name GOWORK=off go run "$nfpm" package --config deploy/package/nfpm.yaml \
				--target "$work/files/gostore_${VERSION}_$arch.$format"
		done
	fi
)

# archive NAME packs a directory. The files belong to root: with the builder's user ID, another user could change
# the programs that root has unpacked.
archive() {
	local owner=(--owner 0 --group 0)
	if [[ $(tar --version) = bsdtar* ]]; then
		owner=(--uid 0 --gid 0)
	fi

	# COPYFILE_DISABLE keeps macOS from adding files with its own metadata.
	COPYFILE_DISABLE=1 tar -czf "$work/files/$1.tar.gz" "${owner[@]}" --numeric-owner --no-xattrs -C "$work" "$1"
}

write_checksums() (
	cd "$work/files"
	if command -v sha256sum >/dev/null; then
		sha256sum gostore_* >SHA256SUMS
	else
		shasum -a 256 gostore_* >SHA256SUMS
	fi
)

main "$@"
