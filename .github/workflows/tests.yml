# Runs .ci/run on a new machine, and keeps the logs of failed tests.
name: Tests

on:
  workflow_call:
    inputs:
      argument:
        description: For .ci/run. Without one, it runs the gate.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    # The tests need root and Debian's packages, and GitHub's runners have Ubuntu.
    container:
      image: debian:12
      # Namespaces, mounts and cgroups need privileges. Killed daemons need a process 1 that reaps them.
      options: --privileged --cgroupns=host --init --shm-size=1g
      # Booted hosts use overlays, which cannot write to the container's own overlay.
      volumes:
        - /var/cache/koi-test
        - /tmp
    steps:
      # Without git, the checkout would be an archive without history.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none
      # koi runs no script below a directory of another user, and the workspace belongs to the runner's user.
      - run: cp -R "$GITHUB_WORKSPACE" /srv/koi
      - run: /srv/koi/.ci/run ${{ inputs.argument }}
      - uses: actions/upload-artifact@v4
        if: failure() || cancelled()
        with:
          name: failures-${{ inputs.argument || 'gate' }}
          path: /srv/koi/dist/failures
