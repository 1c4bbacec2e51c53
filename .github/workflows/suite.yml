# Runs one suite of ./dev test as root on Debian, where it installs what it needs.
name: Suite

on:
  workflow_call:
    inputs:
      suite:
        type: string
        required: true
      minutes:
        type: number
        required: true

permissions:
  contents: read

jobs:
  test:
    name: ${{ inputs.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    container:
      image: gcc:16-trixie
      # The slow suites create network namespaces, mount small disks and start a container engine. That engine
      # cannot keep its images on the container's own overlay, so the cache is a volume.
      options: --init --shm-size 2g ${{ inputs.suite != 'default' && '--privileged' || '' }}
      volumes:
        - /var/cache/leasehold
    env:
      LEASE_CACHE: /var/cache/leasehold
      CONDA_PKGS_DIRS: /var/cache/downloads/conda
      NPM_CONFIG_CACHE: /var/cache/downloads/npm
      PIP_CACHE_DIR: /var/cache/downloads/pip
      LANG: C.UTF-8
      SUITE: ${{ inputs.suite }}
    steps:
      - name: Install what the checkout, the cache and micromamba need
        run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git procps zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the linters and the upgrade tests read the releases
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version-file: examples/go/go.mod
          cache: false
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - run: pip install cmake==4.4.5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Only downloads are kept. The tests also install our Java client into Maven's repository, so that is left out.
      - uses: actions/cache@v5
        with:
          path: |
            /var/cache/downloads
            /root/.m2/repository/*
            !/root/.m2/repository/leasehold
          key: downloads-${{ inputs.suite }}-${{ hashFiles('**/pom.xml', '**/requirements.txt', '**/package.json') }}
          restore-keys: downloads-${{ inputs.suite }}-
      - run: .ci/run "$SUITE"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.suite }}
          path: |
            build*/logs/
            build*/test-files/**/*.log
          retention-days: 14
