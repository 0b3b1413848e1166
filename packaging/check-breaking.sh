#!/bin/sh
# Compares proto/ with that of each released commit. Fails if a client or a stored record of a release would break.
set -eu

cd "$(dirname -- "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH
export PATH

released=$(mktemp -d)
trap 'rm -rf "$released"' EXIT
trap 'exit 1' HUP INT TERM

status=0
for release in f2c254d ef68232 05514e2 c33d94e a00140ec cfa68852 167020fc c8f39c40 f0966d52; do
  if ! git cat-file -e "$release^{commit}"; then
    echo "cannot find the release $release: use a git clone with the whole history (git fetch --unshallow)" >&2
    exit 1
  fi
  echo "comparing proto/ with $release"
  mkdir "$released/$release"
  git archive --output "$released/$release.tar" "$release" buf.yaml proto
  tar -x -f "$released/$release.tar" -C "$released/$release"
  buf breaking --against "$released/$release" || status=1
done
exit "$status"
