# Attaches the files of `npm run release` to a draft release. A maintainer publishes it: see docs/CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    # The oldest Debian that the package supports.
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends debhelper binutils-aarch64-linux-gnu
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          npm ci
          npm audit --omit=dev --audit-level=high
          npm run release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: out/release
          if-no-files-found: error

  # The only job that can write to the repository. It runs no code of the project or of its dependencies.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "confetd $GITHUB_REF_NAME" --notes '' ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
