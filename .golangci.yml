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
          files: [$all, "!${base-path}/common/rabbitmq/*.go", "!${base-path}/common/embedded/broker/*_test.go", "!${base-path}/tools/stack/**"]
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
        s3:
          files: ["${base-path}/v1[01]/**.go", "!${base-path}/v1[01]/apiservice/*.go"]
          deny:
            - pkg: gostore/chapter10/apiservice/s3
              desc: only the API service's package main imports it; use package buckets
            - pkg: gostore/chapter11/apiservice/s3
              desc: only the API service's package main imports it; use package buckets
        # The layers of chapter 12, from the bottom: see v12/README.md. Each imports only itself and those before
        # it, so there is no circle. Their tests may import the layers above, and the programs.
        internal:
          list-mode: lax
          files: ["${base-path}/v12/internal/**", "!$test"]
          allow: [&internal gostore/chapter12/internal]
          deny: &layers
            - pkg: gostore/chapter12
              desc: a directory imports only the layers below it, and never another program; see v12/README.md
        format:
          list-mode: lax
          files: ["${base-path}/v12/format/**", "!$test"]
          allow: [*internal, &format gostore/chapter12/format]
          deny: *layers
        trust:
          list-mode: lax
          files: ["${base-path}/v12/trust/**", "!$test"]
          allow: [*internal, *format, &trust gostore/chapter12/trust]
          deny: *layers
        rs:
          list-mode: lax
          files: ["${base-path}/v12/rs/**", "!$test"]
          allow: [*internal, *format, &rs gostore/chapter12/rs]
          deny: *layers
        lock:
          list-mode: lax
          files: ["${base-path}/v12/lock/**", "!$test"]
          allow: [*internal, *format, &lock gostore/chapter12/lock]
          deny: *layers
        es:
          list-mode: lax
          files: ["${base-path}/v12/es/**", "!$test"]
          allow: [*internal, *format, *rs, *lock, &es gostore/chapter12/es]
          deny: *layers
        cluster:
          list-mode: lax
          files: ["${base-path}/v12/cluster/**", "!$test"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, &cluster gostore/chapter12/cluster]
          deny: *layers
        tenants:
          list-mode: lax
          files: ["${base-path}/v12/tenants/**", "!$test"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, &tenants gostore/chapter12/tenants]
          deny: *layers
        blobs:
          list-mode: lax
          files: ["${base-path}/v12/blobs/**", "!$test"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, &blobs gostore/chapter12/blobs]
          deny: *layers
        journal:
          list-mode: lax
          files: ["${base-path}/v12/journal/**", "!$test"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, &journal gostore/chapter12/journal]
          deny: *layers
        health:
          list-mode: lax
          files: ["${base-path}/v12/health/**", "!$test"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, *journal, &health gostore/chapter12/health]
          deny: *layers
        # The programs import the layers, but not each other. That holds for their tests too.
        apiservice:
          list-mode: lax
          files: ["${base-path}/v12/apiservice/**"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, *journal, *health, gostore/chapter12/apiservice]
          deny: *layers
        dataservice:
          list-mode: lax
          files: ["${base-path}/v12/dataservice/**"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, *journal, *health, gostore/chapter12/dataservice]
          deny: *layers
        maintenance:
          list-mode: lax
          files: ["${base-path}/v12/maintenance/**"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, *journal, *health, gostore/chapter12/maintenance]
          deny: *layers
        admin:
          list-mode: lax
          files: ["${base-path}/v12/admin/**"]
          allow: [*internal, *format, *trust, *rs, *lock, *es, *cluster, *tenants, *blobs, *journal, *health, gostore/chapter12/admin]
          deny: *layers
        # It runs the other programs in one process, and knows only their packages app.
        gostore:
          list-mode: lax
          files: ["${base-path}/v12/gostore/**"]
          allow:
            - *internal
            - *trust
            - *rs
            - gostore/chapter12/gostore
            - gostore/chapter12/apiservice/app$
            - gostore/chapter12/dataservice/app$
            - gostore/chapter12/maintenance/app$
            - gostore/chapter12/admin/app$
          deny: *layers
        # A body goes from a protocol to package objects, and from there to blobs.
        protocols:
          files: ["${base-path}/v12/**", "!${base-path}/v12/apiservice/app/*.go"]
          deny:
            - {pkg: gostore/chapter12/apiservice/s3, desc: &protocol only the API service's package app imports a protocol}
            - {pkg: gostore/chapter12/apiservice/native, desc: *protocol}
            - {pkg: gostore/chapter12/apiservice/tus, desc: *protocol}
        bodies:
          files: ["${base-path}/v12/apiservice/{s3,native,tus,protocol}/**", "!$test"]
          deny:
            - {pkg: gostore/chapter12/blobs$, desc: &bytes a protocol stores and reads bytes through package objects}
            - {pkg: gostore/chapter12/blobs/erasure, desc: *bytes}
            - {pkg: gostore/chapter12/blobs/objectstream, desc: *bytes}
        # A new directory can import nothing of the chapter until it has a rule above, and nothing can import it.
        unknown:
          files:
            - "${base-path}/v12/**"
            - "!${base-path}/v12/{internal,format,trust,rs,lock,es,cluster,tenants,blobs,journal,health}/**"
            - "!${base-path}/v12/{apiservice,dataservice,maintenance,admin,gostore}/**"
            - "!${base-path}/v12/chapter_test.go"
          deny:
            - pkg: gostore/chapter12
              desc: this directory is neither a layer nor a program; give it a rule in .golangci.yml
        app:
          files: [$all, "!${base-path}/v12/*/main.go", "!${base-path}/v12/gostore/app/*.go", "!${base-path}/v12/chapter_test.go"]
          deny:
            - {pkg: gostore/chapter12/apiservice/app$, desc: &app only what starts a program or a whole store imports it}
            - {pkg: gostore/chapter12/dataservice/app$, desc: *app}
            - {pkg: gostore/chapter12/maintenance/app$, desc: *app}
            - {pkg: gostore/chapter12/admin/app$, desc: *app}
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
