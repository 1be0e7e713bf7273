name: Release
on:
  push:
    tags: ['v[0-9]*']
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag names this version
        run: test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
      - run: make package
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md for the changes." release/*
        env:
          GH_TOKEN: ${{ github.token }}
