# Runs .ci/run for each change. Each night it runs with a new seed and all parts, next to new storms and all mutants.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

env:
  IS_NIGHTLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}

jobs:
  all-parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - name: Choose a new seed
        if: env.IS_NIGHTLY == 'true'
        run: echo "KOI_SEED=$((GITHUB_RUN_NUMBER + 1))" | tee -a "$GITHUB_ENV"
      - run: /srv/koi/.ci/run ${{ env.IS_NIGHTLY == 'true' && '--nightly' || '' }}

  simulator:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          # Each run has its own million seeds.
          - name: new storms
            command: npm run sim -- --seconds 3600 --from "$((GITHUB_RUN_NUMBER * 1000000))"
          - name: all mutants
            command: npm run sim:mutants
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm ci
      - run: ${{ matrix.command }}
