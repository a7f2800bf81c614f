name: weekly

on:
  schedule:
    - cron: "0 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The long forms, beside that night's run of everything else.
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full long

  # An hour of writes and deletions, to find leaks.
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: docker pull debian:bookworm-slim # else .ci/full builds one, which needs a Debian host
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full soak

  # With ten times the blobs, a page of a listing and a blob in a pass may cost three times as much.
  scale:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v2 # the runner has a recent Java
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full scale

  # What a store without clients costs in a day. It prints the figures, and has no limit.
  idle:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v2 # the runner has a recent Java
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full idle

  # Readers who have Docker get the official images, not those that .ci/docker.sh builds.
  official-images:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full official-images
