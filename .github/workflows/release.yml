# Publishes the files, the image and the website of a tag. See "Making a release" in CONTRIBUTING.md.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/ci.yml

  # This job runs downloaded tools, so it has no right to publish.
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: stable # go.work names the oldest Go that works, which has no security fixes
          cache: false
      - run: make release VERSION="$GITHUB_REF_NAME" # fails if the source names another release
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist
          if-no-files-found: error
      - run: sudo env "PATH=$PATH" "HOME=$HOME" .ci/full release manual

  image:
    needs: [checks, build]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: docker buildx create --use # the default builder may not support two platforms
      # There is no tag "latest": an operator chooses when to upgrade.
      - run: |
          version=${GITHUB_REF_NAME#v}
          docker buildx build --file deploy/Containerfile --platform linux/amd64,linux/arm64 \
            --label org.opencontainers.image.source="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --tag "ghcr.io/${GITHUB_REPOSITORY,,}:$version" --push .

  # This announces the release, so the image must exist.
  files:
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - run: |
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --prerelease="$IS_PRERELEASE" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
        env:
          GH_TOKEN: ${{ github.token }}
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}

  website:
    needs: files
    uses: ./.github/workflows/site.yml
    permissions:
      contents: read
      pages: write
      id-token: write
