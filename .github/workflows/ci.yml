name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      script:
        description: The script in .ci/ to run
        type: choice
        options: [run, nightly]

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  SCRIPT: ${{ inputs.script || (github.event_name == 'schedule' && 'nightly' || 'run') }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (inputs.script == 'nightly' || github.event_name == 'schedule') && 360 || 60 }}
    # The tests use the services of Debian 12. They create namespaces and boot systemd, which needs a privileged
    # container, and mount overlays, which can't be stacked on the container's own.
    container:
      image: node:20-bookworm
      options: --privileged --init --volume /tmp --volume /cache
      env:
        XDG_CACHE_HOME: /cache
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: test/support/peers/go.mod
          cache-dependency-path: test/support/peers/go.sum
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run .ci/${{ env.SCRIPT }}
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          ".ci/$SCRIPT"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports
          path: out/ci
