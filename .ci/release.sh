# The step "release" of .ci/full.
# shellcheck shell=bash

# test_release builds two releases, and tests their files. TARGETS limits the builds, as for make release.
test_release() {
	local dir=$TMPDIR/release
	local arch format
	arch=$(go env GOARCH)
	need systemd-analyze:systemd rpm:rpm

	VERSION=v1.0.0-rc.1 TARGETS=linux/$arch deploy/package/release.sh "$dir/old"
	cp -r "$dir/old" "$dir/new" # the next build must remove these
	VERSION=1.0.0 deploy/package/release.sh "$dir/new"
	check_files "$dir/new"

	for format in deb rpm; do
		on_new_machine "$dir" "$format" "old/gostore_1.0.0-rc.1_$arch.$format" "new/gostore_1.0.0_$arch.$format"
	done
}

# check_files DIR checks that each file has a checksum, and that each archive has the programs for its platform.
check_files() (
	cd "$1" || exit
	sha256sum gostore_* | diff - SHA256SUMS

	for archive in *.tar.gz; do
		name=${archive%.tar.gz}
		tar -xzf "$archive"
		grep -q klauspost/reedsolomon "$name/LICENSE"

		for program in apiservice dataservice maintenance admin; do
			build=$(go version -m "$name/gostore-$program")
			os=$(sed -n 's/.*GOOS=//p' <<<"$build")
			arch=$(sed -n 's/.*GOARCH=//p' <<<"$build")
			diff <(echo "$name") <(echo "gostore_1.0.0_${os}_$arch")
		done
	done
)

# on_new_machine DIR ARGUMENT... runs the test of a package in DIR, on a machine that forgets its changes.
on_new_machine() {
	local dir=$1
	local pid input
	shift
	cp tests/deploy/package.sh "$dir"

	coproc MACHINE { tests/docs/testdata/machine.sh package-test; }
	input=${MACHINE[1]}
	read -r pid <&"${MACHINE[0]}"

	timeout 10m nsenter --all --target "$pid" --wdns="$dir" env -i PATH=/usr/sbin:/usr/bin bash package.sh "$@"

	exec {input}>&- # stops the machine, as does the end of this shell
	wait $!
}
