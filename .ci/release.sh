# The step "release" of .ci/full.
# shellcheck shell=bash

# test_release makes two releases in a fresh clone, and tests their files, and the program of "go install".
# TARGETS limits the builds, as for make release.
test_release() {
	local dir=$TMPDIR/release
	local clone=$TMPDIR/clone
	local arch format installed
	arch=$(go env GOARCH)
	need systemd-analyze:systemd rpm:rpm

	clone_to "$clone"
	installed="$(release_of "$clone") $(git -C "$clone" rev-parse HEAD | cut -c 1-12)"
	GOBIN=$dir/installed go install -C "$clone" -buildvcs=true ./v12/gostore
	"$clone/deploy/package/manual.sh" "$dir/manual"

	tag_release "$clone" 1.0.0-rc.1
	TARGETS=linux/$arch "$clone/deploy/package/release.sh" "$dir/old"
	cp -r "$dir/old" "$dir/new" # the next build must remove these
	tag_release "$clone" 1.0.0
	VERSION=v1.0.0 "$clone/deploy/package/release.sh" "$dir/new"
	rm -rf "$clone"
	check_files "$dir/new" "$dir/manual"

	on_new_machine "$dir" program.sh installed/gostore "$installed"
	on_new_machine "$dir" program.sh "new/gostore_1.0.0_linux_$arch/gostore" 1.0.0
	for format in deb rpm; do
		on_new_machine "$dir" package.sh "$format" \
			"old/gostore_1.0.0-rc.1_$arch.$format" "new/gostore_1.0.0_$arch.$format"
	done
}

# clone_to DIR clones this repository without its tags, and adds the uncommitted changes of the files that Git knows.
clone_to() {
	git clone --quiet --no-tags --config user.name=test --config user.email=test@example.com \
		--config commit.gpgSign=false --config tag.gpgSign=false --config advice.detachedHead=false . "$1"

	git diff --binary HEAD | git -C "$1" apply --index --allow-empty
	git -C "$1" commit --quiet --allow-empty --message "Add the uncommitted changes"
}

# release_of CLONE prints the number in its source.
release_of() {
	"$1/deploy/package/version.sh" | cut -d + -f 1
}

# tag_release CLONE NUMBER takes the steps of "Making a release" in CONTRIBUTING.md.
tag_release() {
	sed -i "s/^const release = .*/const release = \"$2\"/" "$1/common/service/version.go"
	git -C "$1" commit --quiet --all --message "Release $2"
	git -C "$1" tag "v$2"
}

# check_files DIR MANUAL checks that each file has a checksum, and that each archive has the manual, and the programs
# for its platform. It leaves the archives unpacked.
check_files() (
	cd "$1" || exit
	sha256sum gostore_* | diff - SHA256SUMS

	for archive in *.tar.gz; do
		name=${archive%.tar.gz}
		tar -xzf "$archive"
		grep -q klauspost/reedsolomon "$name/LICENSE"
		grep -q go.etcd.io/bbolt "$name/LICENSE"
		for part in "$2"/*; do
			diff -r "$part" "$name/${part##*/}"
		done

		for program in gostore gostore-{apiservice,dataservice,maintenance,admin}; do
			build=$(go version -m "$name/$program")
			os=$(sed -n 's/.*GOOS=//p' <<<"$build")
			arch=$(sed -n 's/.*GOARCH=//p' <<<"$build")
			diff <(echo "$name") <(echo "gostore_1.0.0_${os}_$arch")
		done
	done
)

# on_new_machine DIR SCRIPT ARGUMENT... runs a script of tests/deploy in DIR, on a machine that forgets its changes.
# The script hides this checkout.
on_new_machine() {
	local dir=$1
	local pid input
	shift
	cp tests/deploy/*.sh "$dir"

	coproc MACHINE { tests/docs/testdata/machine.sh package-test; }
	input=${MACHINE[1]}
	read -r pid <&"${MACHINE[0]}"

	timeout 10m nsenter --all --target "$pid" --wdns="$dir" env -i PATH=/usr/sbin:/usr/bin CHECKOUT="$PWD" bash "$@"

	exec {input}>&- # stops the machine, as does the end of this shell
	wait $!
}
