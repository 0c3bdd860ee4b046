name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A push cancels the earlier run of its pull request.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  make:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, pytest-long, check, verify-full, test-ray, test-electors, test-newest, test-site]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make ${{ matrix.target }}
