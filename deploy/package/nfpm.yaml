# The .deb and the .rpm. release.sh sets the variables, and runs nfpm in the root of the repository.
name: gostore
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: the go-store authors
license: MIT
description: |-
  Distributed object store with an S3 API
  On one machine, the unit gostore-server is all that it needs. On several, it
  needs RabbitMQ, and Elasticsearch or OpenSearch.
  The manual is in /usr/share/gostore/docs.

# For useradd and setpriv.
overrides:
  deb:
    depends: [passwd, util-linux]
  rpm:
    depends: [/usr/sbin/useradd, /usr/bin/setpriv]

scripts:
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
  postremove: deploy/package/postremove.sh

# Each file has a mode, because those in a clone depend on the umask.
contents:
  - src: ${PROGRAMS}/gostore{,-apiservice,-dataservice,-maintenance}
    dst: /usr/bin/
    expand: true
    file_info: {mode: 0755}
  - src: ${PROGRAMS}/gostore-admin
    dst: /usr/lib/gostore/gostore-admin
    expand: true
    file_info: {mode: 0755}
  - src: deploy/package/admin.sh
    dst: /usr/bin/gostore-admin
    file_info: {mode: 0755}
  - src: deploy/*.{service,timer}
    dst: /usr/lib/systemd/system/
    file_info: {mode: 0644}
  # Not in /usr/share/doc, which minimal systems leave out.
  - src: deploy/{store.env.example,curl.sh,elasticsearch.yml,opensearch.yml,rabbitmq.conf,rabbitmq-env.conf,rabbitmq-tls.config}
    dst: /usr/share/gostore/
    file_info: {mode: 0644}
  - src: deploy/{nginx.conf,alerts.yml,prometheus.yml,grafana.json}
    dst: /usr/share/gostore/
    file_info: {mode: 0644}
  # The manual. manual.sh has set the modes.
  - {src: "${PROGRAMS}/docs", dst: /usr/share/gostore/docs, type: tree, expand: true}
  - {src: "${PROGRAMS}/deploy", dst: /usr/share/gostore/deploy, type: tree, expand: true}
  - src: ${PROGRAMS}/*.md
    dst: /usr/share/gostore/
    expand: true
    file_info: {mode: 0644}
  - {src: ../../gostore/docs, dst: /usr/share/doc/gostore/docs, type: symlink}
  - src: ${PROGRAMS}/LICENSE
    dst: /usr/share/doc/gostore/copyright
    expand: true
    file_info: {mode: 0644}
  # rpm removes only the directories that are listed.
  - {dst: /usr/lib/gostore, type: dir}
  - {dst: /usr/share/gostore, type: dir}
  - {dst: /usr/share/doc/gostore, type: dir}
