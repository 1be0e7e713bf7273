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
          - release-check SKIPS=allow PART=files SHARD=1/2
          - release-check SKIPS=allow PART=files SHARD=2/2
          - release-check SKIPS=allow PART=labs
          - release-check PART=vm
          - bench ONLY=all RUNS=1
    steps:
      - uses: actions/checkout@v5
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
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ strategy.job-index }}
          path: |
            .cache/release-check
            .cache/test-logs
          include-hidden-files: true
  official-images:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: sudo env "PATH=$PATH" make setup
      - run: sudo scripts/try-official-images.sh
  macos:
    runs-on: macos-15
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm install --global "git+file://$PWD#$(git rev-parse HEAD)"
      - run: flotilla compose -f examples/fullstack/compose.yaml config --quiet
      - name: Put together what `flotilla setup` sends to a server
        run: |
          for arch in amd64 arm64; do
            "$(npm root --global)/flotilla/packaging/stage.sh" "$RUNNER_TEMP/$arch" "$arch"
          done
