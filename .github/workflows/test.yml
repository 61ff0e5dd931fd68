# Runs the linters and the quick tests for each pull request, and all tests each night.
name: test
on:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      GOTOOLCHAIN: go1.26.8
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          fetch-depth: 0 # the upgrade tests build the releases
          persist-credentials: false
      # Some tests create networks and mount disks, which needs root.
      - if: github.event_name == 'pull_request'
        run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make lint test
      - if: github.event_name != 'pull_request'
        run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make test-all
