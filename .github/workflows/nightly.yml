# Runs all tests each night, each area on its own machine.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        area: [rest, services, redis, postgres, faults, monitoring, security, laptop, upgrade, clouds, release, kernel]
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    env:
      GOTOOLCHAIN: go1.27.5
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # the upgrade tests build the releases
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version-file: tools/package.json
      # Some tests create networks and mount disks, which needs root.
      - run: sudo --preserve-env=GOTOOLCHAIN env "PATH=$PATH" make soak FOR=30m RUN=${{ matrix.area }}
