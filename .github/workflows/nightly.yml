# Runs every test, and scans the images for known vulnerabilities. Each job is a command that also runs on your machine.
name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call: # by Release

permissions:
  contents: read

concurrency:
  group: nightly-${{ github.ref }}

jobs:
  ci:
    uses: ./.github/workflows/in-debian.yml
    with:
      servers: servers-node
      command: .ci/run

  # Fills the cache once, so that no part has to build a server.
  servers:
    uses: ./.github/workflows/in-debian.yml
    with:
      servers: servers-long
      command: df -h .
      report: e2e-report-servers

  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        shell: bash # with pipefail
        run: |
          names=$(make long-parts | tail --lines=1 | jq --raw-input --compact-output 'split(" ")')
          echo "names=$names" >> "$GITHUB_OUTPUT"

  long:
    needs: [servers, parts]
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    uses: ./.github/workflows/in-debian.yml
    with:
      servers: servers-long
      # Some parts obtain Vault 2, OpenTofu, an older Kubernetes or Helm 3.
      micromamba: true
      command: make test-long PART=${{ matrix.part }}
      report: e2e-report-${{ matrix.part }}

  scan:
    uses: ./.github/workflows/in-debian.yml
    with:
      servers: images
      # It obtains Grype.
      micromamba: true
      command: make scan
      report: e2e-report-scan
