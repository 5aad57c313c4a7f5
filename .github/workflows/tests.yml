# Runs .ci/run for the other workflows.
name: Tests
on:
  workflow_call:
    inputs:
      full:
        description: Run the full tier too
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  tests:
    name: Node ${{ matrix.node }}
    strategy:
      fail-fast: false
      matrix:
        # The oldest version that the package supports, and the one that `faultline init` chooses.
        node: [20, 24]
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.full && 240 || 45 }}
    # The tests expect the servers of Debian 12. They make namespaces, mount FUSE disks and loop files, and need an init that reaps orphans.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init --volume /dev:/dev --volume /tmp
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # The full tier builds the last release from its commit.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Let git read the checkout, and let ordinary users make namespaces
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run ${{ inputs.full && '--full' || '' }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: results-node-${{ matrix.node }}
          # One name that NTFS forbids, as in the data of a node, would fail the upload.
          path: |
            results/ci
            !results/ci/**/*[":<>|*?]*
