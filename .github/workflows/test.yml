name: Test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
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
      - run: sudo env "PATH=$PATH" "BASE=$BASE" .ci/run
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: failure()
        run: sudo chmod -R a+rX .cache
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: daemon-logs
          path: .cache/test-logs
          include-hidden-files: true
          if-no-files-found: ignore
