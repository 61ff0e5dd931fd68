# Runs the linters and the quick tests for each pull request, and for each push to main.
# A pull request also runs the owners of its changes, each area on its own machine.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
env:
  GOTOOLCHAIN: go1.27.5
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version-file: tools/package.json
      # Some tests create networks and mount disks, which needs root.
      - run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make lint test
  choose:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      areas: ${{ steps.owners.outputs.areas }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # for the base
          persist-credentials: false
      - id: owners
        run: |
          areas=$(go run ./test/owners changed-areas "origin/$GITHUB_BASE_REF")
          echo "areas=$areas" >>"$GITHUB_OUTPUT"
  changed:
    needs: choose
    if: needs.choose.outputs.areas != '[]'
    strategy:
      fail-fast: false
      matrix:
        area: ${{ fromJSON(needs.choose.outputs.areas) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      AREA: ${{ matrix.area }}
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # for the base, and because the upgrade tests build the releases
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version-file: tools/package.json
      - run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make test-changed "BASE=origin/$GITHUB_BASE_REF" "RUN=$AREA"
