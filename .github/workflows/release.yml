# For a tag such as v0.3.0: makes the packages for both processors and a signed apt repository, as an artifact of the
# run. It publishes nothing. docs/development/RELEASING.md has the steps before and after.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    # It has the secret SIGNING_KEY, so the owner can limit who signs.
    environment: release
    # The oldest Debian that the packages are for.
    container:
      image: debian:12
    steps:
      - name: Install the tools
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git npm \
            apt-utils binutils-aarch64-linux-gnu debhelper gpg gpg-agent rpm
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The packages get the time of the commit, and the workspace belongs to another user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Before the key is there, since packages may run scripts when they are installed.
      - run: npm ci
      - name: Make and sign the packages
        shell: bash
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          gpg --batch --import <<<"$SIGNING_KEY"
          unset SIGNING_KEY
          key=$(gpg --list-secret-keys --with-colons | awk -F: '$1 == "fpr" && !seen++ { print $10 }')
          npm run release -- --key "$key" --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: koi-${{ github.ref_name }}
          path: dist/release
          if-no-files-found: error
