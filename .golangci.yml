# golangci-lint, format 2. .ci/lint.sh runs it, in the version that it names there, in every module of
# go.work.
version: "2"

run:
  build-tags: [docker] # so that tools/stack/docker is looked at too

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - gochecknoglobals # lets sentinel errors through by itself
    - gochecknoinits
    - govet
    - ineffassign
    - lll
    - revive
    - staticcheck
    - unused
  settings:
    lll:
      line-length: 120
    revive:
      rules:
        - name: argument-limit # five and a context
          arguments: [6]
    depguard:
      rules:
        # Each in one package, so that what takes its place one day is in one package too.
        amqp:
          files: [$all, "!${base-path}/common/rabbitmq/*.go", "!${base-path}/tools/stack/**"]
          deny:
            - pkg: github.com/streadway/amqp
              desc: of the store's code, only common/rabbitmq imports it
        amqp091:
          files:
            - $all
            - "!${base-path}/tests/rabbitmq/*_test.go"
            - "!${base-path}/tools/stack/conformance/*_test.go"
            - "!${base-path}/tools/stack/docker/*_test.go"
          deny:
            - pkg: github.com/rabbitmq/amqp091-go
              desc: a chapter's module must have one AMQP client, and go.sum lists even what the tests of its imports use
        elastic:
          files: [$all, "!${base-path}/v[0-9]*/es/*.go"]
          deny:
            - pkg: github.com/olivere/elastic
              desc: only the packages es import it
        metrics:
          files: [$all, "!${base-path}/common/metrics/*.go"]
          deny:
            - pkg: github.com/VictoriaMetrics/metrics
              desc: only common/metrics imports it
        testcontainers:
          files: [$all, "!${base-path}/tools/stack/docker/*.go"]
          deny:
            - pkg: github.com/testcontainers
              desc: only tools/stack/docker imports it
        # The harness is for a chapter's tests: what it serves with must build without it.
        harness:
          files: ["${base-path}/v[0-9]*/**.go", "!$test"]
          deny:
            - pkg: gostore/tests
              desc: a chapter imports it in _test.go files only
            - pkg: gostore/tools
              desc: a chapter imports it in _test.go files only
        # What maintenance and the S3 API both need is in package buckets, which must not lead back to the API.
        maintenance:
          files:
            - "${base-path}/v1[012]/**.go"
            - "!${base-path}/v1[01]/apiservice/*.go"
            - "!${base-path}/v12/apiservice/app/*.go"
          deny:
            - pkg: gostore/chapter10/apiservice/s3
              desc: only the API service's package main imports it; use package buckets
            - pkg: gostore/chapter11/apiservice/s3
              desc: only the API service's package main imports it; use package buckets
            - pkg: gostore/chapter12/apiservice/s3
              desc: only the API service's package app imports it; use package buckets
        # Maintenance uses packages of the API service, never the other way round. The other packages of the chapter
        # are listed too, because the API service imports them.
        apiservice:
          files:
            - "${base-path}/v12/**.go"
            - "!${base-path}/v12/maintenance/**.go"
            - "!${base-path}/v12/admin/**.go"
            - "!${base-path}/v12/chapter_test.go"
          deny:
            - pkg: gostore/chapter12/maintenance
              desc: only maintenance and admin import it
        # A chapter stands alone: it has its own copy of what it took from the one before.
        chapter1:
          list-mode: lax
          files: ["${base-path}/v1/**.go"]
          allow: [gostore/chapter1]
          deny: &chapters
            - pkg: gostore/chapter
              desc: a chapter imports no other chapter
        chapter2: {list-mode: lax, files: ["${base-path}/v2/**.go"], allow: [gostore/chapter2], deny: *chapters}
        chapter3: {list-mode: lax, files: ["${base-path}/v3/**.go"], allow: [gostore/chapter3], deny: *chapters}
        chapter4: {list-mode: lax, files: ["${base-path}/v4/**.go"], allow: [gostore/chapter4], deny: *chapters}
        chapter5: {list-mode: lax, files: ["${base-path}/v5/**.go"], allow: [gostore/chapter5], deny: *chapters}
        chapter6: {list-mode: lax, files: ["${base-path}/v6/**.go"], allow: [gostore/chapter6], deny: *chapters}
        chapter7: {list-mode: lax, files: ["${base-path}/v7/**.go"], allow: [gostore/chapter7], deny: *chapters}
        chapter8: {list-mode: lax, files: ["${base-path}/v8/**.go"], allow: [gostore/chapter8], deny: *chapters}
        chapter9: {list-mode: lax, files: ["${base-path}/v9/**.go"], allow: [gostore/chapter9], deny: *chapters}
        chapter10: {list-mode: lax, files: ["${base-path}/v10/**.go"], allow: [gostore/chapter10], deny: *chapters}
        chapter11: {list-mode: lax, files: ["${base-path}/v11/**.go"], allow: [gostore/chapter11], deny: *chapters}
        chapter12: {list-mode: lax, files: ["${base-path}/v12/**.go"], allow: [gostore/chapter12], deny: *chapters}
  exclusions:
    rules:
      # The code says beside each why nothing can come of it.
      - linters: [errcheck]
        source: '\bdefer \S+\.Close\(\)'
      # Long strings in tests are easier to compare in one piece.
      - linters: [lll]
        path: (_test\.go$|^tests/|/suite/|/fault/)
      # Error strings begin in lower case, but these are names.
      - linters: [staticcheck]
        text: ST1005
        source: '"(Elasticsearch|RabbitMQ|Docker)\b'

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
