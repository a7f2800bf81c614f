#!/bin/sh
# Prints our license, and those of Go and of the libraries in chapter 12's programs. These licenses require that their
# text comes with every copy of the programs.
set -eu
cd "$(dirname "$0")/../.."

libraries=$(go list -C v12 -deps -f '{{with .Module}}{{.Path}} {{.Dir}}{{end}}' ./...)

cat LICENSE
echo "$libraries" | grep -v '^gostore/' | sort -u | while read -r library dir; do
	# Some distributions move Go's own file out of GOROOT. This one has the same text.
	if [ "$library" = golang.org/x/sys ]; then
		library="Go and $library"
	fi

	printf '\n\n=== %s\n\n' "$library"
	find "$dir" -maxdepth 1 -type f \( -iname 'LICENSE*' -o -iname 'NOTICE*' \) -exec cat {} +
done
