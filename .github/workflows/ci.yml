name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 18 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  default:
    uses: ./.github/workflows/suite.yml
    with:
      suite: default
      minutes: 60

  # The tests of Compose build substitutes for the official images. This job runs the real ones.
  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: .ci/compose
      - if: failure()
        run: docker compose --project-name leasehold-ci --profile '*' logs --no-color --tail 100

  slow:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        suite: [planted, cross, long, sanitize, thread, valgrind, matrix]
    uses: ./.github/workflows/suite.yml
    with:
      suite: ${{ matrix.suite }}
      minutes: 360
