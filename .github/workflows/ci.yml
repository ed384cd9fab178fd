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
        options: [run, nightly, parts/benchmark, parts/timing, parts/nodes, parts/packaging, parts/image, parts/kubernetes, parts/examples, parts/peers, parts/long-run, parts/seeds]

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}-${{ inputs.script }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The first answer for a change: it needs neither root nor any other program.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npm test

  macos:
    runs-on: macos-15
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
          cache: npm
      - run: npm ci
      - run: npm run build
      - run: .ci/smoke

  test:
    name: ${{ matrix.script }}
    # Each part of the nightly run is a job with its own result.
    strategy:
      fail-fast: false
      matrix:
        script: >-
          ${{ fromJSON((github.event_name == 'schedule' || inputs.script == 'nightly')
          && '["parts/benchmark", "parts/timing", "parts/nodes", "parts/packaging", "parts/image", "parts/kubernetes", "parts/examples", "parts/peers", "parts/long-run", "parts/seeds"]'
          || format('["{0}"]', inputs.script || 'run')) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.script == 'run' && 120 || 360 }}
    # The tests use the services of Debian 12. They create namespaces and boot systemd, which needs a privileged
    # container, and mount overlays, which can't be stacked on the container's own.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /tmp --volume /cache
      env:
        XDG_CACHE_HOME: /cache
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The test of an upgrade builds the previous release from the history.
          fetch-depth: 0
      - if: matrix.script != 'parts/nodes' && matrix.script != 'parts/image' && matrix.script != 'parts/kubernetes' && matrix.script != 'parts/long-run'
        uses: actions/setup-go@v5
        with:
          go-version-file: test/support/peers/go.mod
          cache-dependency-path: test/support/peers/**/go.sum
      - if: contains(fromJSON('["run", "parts/timing", "parts/packaging", "parts/image", "parts/kubernetes", "parts/examples", "parts/peers"]'), matrix.script)
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run .ci/${{ matrix.script }}
        env:
          SCRIPT: ${{ matrix.script }}
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          ".ci/$SCRIPT"
      - if: failure() || matrix.script == 'parts/benchmark'
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ strategy.job-index }}
          path: out/ci
