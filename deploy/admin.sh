#!/bin/sh
# Runs admin with the settings of the services, and as their user. See docs/deploy.md.
set -ae
. /etc/gostore/store.env
exec setpriv --reuid gostore --regid gostore --init-groups /usr/local/lib/gostore/admin "$@"
