# Runs .ci/run for each change. Each night it runs both gates with a new seed, next to an hour of new storms.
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
  gates:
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

  new-storms:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm ci
      # Each run has its own million seeds.
      - run: npm run sim -- --seconds 3600 --from "$((GITHUB_RUN_NUMBER * 1000000))"
