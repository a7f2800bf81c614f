#!/bin/bash
# As in the official image, a variable with a dot in its name is a setting.
set -eu

mapfile -t settings < <(env | grep -E '^[a-z_]+\.')
exec bin/opensearch "${settings[@]/#/-E}"
