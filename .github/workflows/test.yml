# Runs the linters and the quick tests for each pull request.
name: test
on:
  pull_request:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      GOTOOLCHAIN: go1.26.8
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      # Some tests create networks and mount disks, which needs root.
      - run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make lint test
