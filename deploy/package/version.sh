#!/usr/bin/env bash
# Prints the version of the archives and packages. It begins with the release in common/service/version.go:
#
#	2.0.0                               with the tag v2.0.0, with VERSION=v2.0.0, or without Git
#	2.0.0+20270109120000.g6d3aee90c1f2  of any other commit; package managers sort these by the commit's time
#
# Uncommitted changes add ".dirty". It fails if VERSION or a tag of this commit names another release.
set -euo pipefail
cd "$(dirname "$0")/../.."

file=common/service/version.go

main() {
	local release tags tag
	release=$(sed -n 's/^const release = "\(.*\)"$/\1/p' $file)
	if ! [[ $release =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]]; then
		fail "the release '$release' in $file is not like 1.0.0 or 1.1.0-rc.1"
	fi

	tags=$(own_git tag --points-at HEAD --list 'v*.*.*' 2>/dev/null) || true
	for tag in ${VERSION:-} $tags; do
		if [ "${tag#v}" != "$release" ]; then
			fail "$tag is not the release of this source: $file says $release"
		fi
	done

	if [ -n "${VERSION:-}" ] || ! own_git rev-parse HEAD >/dev/null 2>&1; then
		echo "$release"
	elif [ -n "$(own_git status --porcelain --untracked-files=no)" ]; then
		echo "$release+$(commit).dirty"
	elif [ -z "$tags" ]; then
		echo "$release+$(commit)"
	else
		echo "$release"
	fi
}

commit() {
	TZ=UTC own_git log -1 --no-show-signature --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=%cd.g%h
}

# own_git ignores a repository that a copy of the source was unpacked in.
own_git() {
	git --git-dir=.git "$@"
}

fail() {
	echo "error: $*" >&2
	exit 2
}

main
