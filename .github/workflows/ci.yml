# The stages of .ci/run, as parallel jobs. Checked with actionlint, but not yet run on GitHub.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  # release.yml waits for these jobs.
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
defaults:
  run:
    shell: bash

jobs:
  stages:
    runs-on: ubuntu-latest
    outputs:
      list: ${{ steps.stages.outputs.list }}
    steps:
      - uses: actions/checkout@v7
      - id: stages
        run: make --silent list-stages | jq --raw-input --slurp --raw-output '"list=\([scan("\\S+")] + ["readme-test", "network-test"])"' >>"$GITHUB_OUTPUT"

  test:
    needs: stages
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.list) }}
    container:
      image: rust:1.100-bookworm
      # Some tests make network namespaces, and their servers need a process that reaps them.
      options: --privileged --init
    env:
      CARGO_INCREMENTAL: 0
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: tests
      - run: source .ci/tools && make test-all SUITES_ALL=${{ matrix.stage }}

  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - uses: Swatinem/rust-cache@v2
      - run: source .ci/tools && make lint advisories
