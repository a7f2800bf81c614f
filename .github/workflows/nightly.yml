name: nightly

on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        shell: bash
        run: |
          steps=$(.ci/full -list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"

  # This is not a step of .ci/full, because it needs an online database.
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: stable # go.work names the oldest Go that works, which lacks later fixes
          cache-dependency-path: "**/go.sum"
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: |
          modules=$(go list -m -f '{{.Dir}}')
          status=0
          for module in $modules; do
            echo "=== $module"
            govulncheck -C "$module" -tags docker ./... || status=1
          done
          exit "$status"

  # Each step of .ci/full has a machine to itself.
  full:
    needs: list
    name: ${{ matrix.step }}
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.work
          cache-dependency-path: "**/go.sum"
      - run: docker pull debian:bookworm-slim # else .ci/full builds one, which needs a Debian host
        if: contains(matrix.step, 'real') || matrix.step == 'compose' || matrix.step == 'upgrade'
      - run: xargs git fetch --depth 1 origin <.ci/upgrade-from # the checkout has only one commit
        if: matrix.step == 'upgrade' || matrix.step == 'manual' || matrix.step == 'compose'
      - uses: mamba-org/setup-micromamba@v2 # the runner has a recent Java
        if: matrix.step == 'newer-servers' || matrix.step == 'compose' || matrix.step == 'rest-real'
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full ${{ matrix.step }}
