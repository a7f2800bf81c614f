name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # before a release

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The checks for every commit, with the embedded and the real servers. They install packages and may start a
  # Docker daemon, so they run as root.
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: docker pull debian:bookworm-slim # else .ci/run builds one, which needs a Debian host
      # With the user's HOME, root finds the Go caches that setup-go restored.
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/run

  # Everything compiles there, and the quick tests pass on the embedded servers.
  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    env:
      STACK: embedded
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: go build work
      - run: go vet work
      - run: go test -short work
      - run: go test -short ./v12 -all -timeout 30m
