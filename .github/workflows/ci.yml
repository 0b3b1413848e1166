# Runs the gate for each change. Each night it also runs all other parts, and explores with new seeds.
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

jobs:
  gate:
    uses: ./.github/workflows/tests.yml

  parts:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part:
          - hosts
          - timed
          - postgresql
          - postgresql-newest
          - restores
          - mariadb
          - mysql
          - redis
          - files
          - power-cuts
          - clients
          - addresses
          - booted
          - major-upgrades
          - systemd
          - existing-servers
          - packages
          - applying
          - guides
          - applications
          - operation
          - first-weeks
          - kernel
          - drbd
    uses: ./.github/workflows/tests.yml
    with:
      argument: ${{ matrix.part }}

  explore:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/tests.yml
    with:
      argument: --explore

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
