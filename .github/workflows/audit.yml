# Looks for advisories about the packages that confetd ships. It is separate from CI, because it can fail without a change.
name: Audit

on:
  pull_request:
    paths: [package.json, package-lock.json]
  schedule:
    - cron: '47 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm audit --omit=dev
