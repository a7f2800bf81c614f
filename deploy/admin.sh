#!/bin/sh
# Runs admin with the settings of the services, and as their user: they could not read an accounts file that root has
# written. See docs/deploy.md.
set -ae
S3_ACCOUNTS=/var/lib/gostore/accounts.json
. /etc/gostore/store.env
exec setpriv --reuid gostore --regid gostore --init-groups /usr/local/lib/gostore/admin "$@"
