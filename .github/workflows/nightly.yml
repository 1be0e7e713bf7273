name: Nightly
on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  everything:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        target:
          # The checks, the unit tests, the simulations and the fixed part of CI.
          - test test-ci
          # With this much time, a shard runs all its entries.
          - test-stale MINUTES=330 ONLY=test/e2e SHARD=1/3
          - test-stale MINUTES=330 ONLY=test/e2e SHARD=2/3
          - test-stale MINUTES=330 ONLY=test/e2e SHARD=3/3
          - test-stale MINUTES=330 ONLY=lab SHARD=1/3
          - test-stale MINUTES=330 ONLY=lab SHARD=2/3
          - test-stale MINUTES=330 ONLY=lab SHARD=3/3
          - test-stale MINUTES=330 ONLY=bench SHARD=1/3
          - test-stale MINUTES=330 ONLY=bench SHARD=2/3
          - test-stale MINUTES=330 ONLY=bench SHARD=3/3
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of upgrades build earlier releases.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The tests run as root, and git refuses a checkout of another user.
      - run: sudo git config --system --add safe.directory "$PWD"
      - run: sudo env "PATH=$PATH" NEED_E2E=1 make ${{ matrix.target }}
      - if: always()
        run: sudo chmod -R a+rX .cache
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: record-and-logs-${{ strategy.job-index }}
          path: |
            test/record/passes.txt
            .cache/test-logs
          include-hidden-files: true
