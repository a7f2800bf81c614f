#!/usr/bin/env bash
# Draws NAME.svg from each NAME.mmd in this directory, with Mermaid. It needs Node.js.
# The pictures are committed, so that the pages need no script to show them.
set -euo pipefail
cd "$(dirname "$0")"

config='---
config:
  layout: dagre
  theme: neutral
  look: classic
  flowchart: {useMaxWidth: false, nodeSpacing: 30, rankSpacing: 40}
  sequence: {useMaxWidth: false, mirrorActors: false, height: 40, width: 120, actorMargin: 20}
---'
style='<style>:root{background:#fff}@media(prefers-color-scheme:dark){:root{background:#16181b}:root>*{filter:invert(.9)}}</style>'

for source in *.mmd; do
	svg=$({ echo "$config"; cat "$source"; } | npx --yes mermaid@13.0.0 render --format svg)
	# tests/docs compares the hash with the source.
	echo "${svg%</svg>}$style<!-- $(openssl dgst -sha256 -r "$source" | cut -c1-64) --></svg>" >"${source%.mmd}.svg"
done
