# Runs every tier of tests. Pull requests only get `make test`, since building the servers alone takes 45 minutes.
name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  all-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      # tools/servers unpacks packages of Debian 12.
      image: node:24-bookworm
      # The tests create network namespaces and run a kubelet, whose overlay mounts need a real file system.
      options: --privileged --cgroupns=host --init --volume /tmp
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the upgrade tests build the previous version
          persist-credentials: false
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends chromium iproute2 python3-pip
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: e2e-report
          path: dist/e2e-report
          if-no-files-found: ignore
          retention-days: 7
