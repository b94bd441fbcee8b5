# Runs tests on the real servers, for the workflows Test and Nightly.
name: In Debian
on:
  workflow_call:
    inputs:
      servers:
        description: The make target that obtains the servers.
        type: string
        required: true
      command:
        description: The command that runs the tests.
        type: string
        required: true
      micromamba:
        description: Whether the command needs micromamba.
        type: boolean
        default: false
      report:
        description: The name of the artifact that a failed end-to-end test leaves. Each job of a run needs its own.
        type: string
        default: e2e-report

permissions:
  contents: read

defaults:
  run:
    shell: bash # in a container, the default is sh

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 180 # with an empty cache
    container:
      # tools/servers unpacks packages of Debian 12.
      image: node:26-bookworm
      # The tests create network namespaces and run a kubelet, whose overlay mounts need a real file system.
      options: --privileged --cgroupns=host --init --volume /tmp
    env:
      SERVERS: ${{ inputs.servers }}
      COMMAND: ${{ inputs.command }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the upgrade tests build the previous version
          persist-credentials: false
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends chromium iproute2 jq python3-pip qemu-system-x86 zsh zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install micromamba
        if: inputs.micromamba
        run: |
          curl --fail --silent --show-error --location --output /tmp/micromamba.tar.bz2 "$(jq -r .micromamba.url tools/supply.json)"
          echo "$(jq -r .micromamba.sha256 tools/supply.json)  /tmp/micromamba.tar.bz2" | sha256sum --check
          tar --extract --file /tmp/micromamba.tar.bz2 --directory /usr/local bin/micromamba
      # A pull request can read the caches of main, but no other run can read those of a pull request.
      # So the runs on main are what saves a new pull request from building the servers.
      - name: Restore the servers
        id: restore
        uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ~/.cache/kubernetes-vault/servers
          key: bookworm-${{ runner.arch }}-${{ inputs.servers }}-${{ hashFiles('tools/servers/**', 'tools/supply.json', 'test/support/former/**') }}
      - name: Obtain the servers
        run: make "$SERVERS"
      # Before the tests, so that a failed or cancelled run keeps what it has built.
      - name: Save the servers
        if: steps.restore.outputs.cache-hit != 'true'
        uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: ~/.cache/kubernetes-vault/servers
          key: ${{ steps.restore.outputs.cache-primary-key }}
      - name: Free the disk of Go's caches
        run: rm -rf ~/.cache/go-build ~/go
      - name: Run the tests
        timeout-minutes: 60
        run: bash -c "$COMMAND"
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: ${{ inputs.report }}
          path: dist/e2e-report
          if-no-files-found: ignore
          retention-days: 7
