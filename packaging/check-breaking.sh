#!/bin/sh
# Compares proto/ with that of released commits. Fails if a program of the last release would break, or a stored record
# of any release.
set -eu

cd "$(dirname -- "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH
export PATH

released=$(mktemp -d)
trap 'rm -rf "$released"' EXIT
trap 'exit 1' HUP INT TERM

# Compares the given paths of a release with today's: compare RELEASE PATH...
compare() {
  release=$1
  shift
  if ! git cat-file -e "$release^{commit}"; then
    echo "cannot find the release $release: use a git clone with the whole history (git fetch --unshallow)" >&2
    exit 1
  fi
  echo "comparing $* with $release"
  mkdir "$released/$release"
  git archive --output "$released/$release.tar" "$release" buf.yaml "$@"
  tar -x -f "$released/$release.tar" -C "$released/$release"
  buf breaking --against "$released/$release" || status=1
}

status=0
# An elector's record is defined by charter.proto and its imports.
for older in f2c254d ef68232 05514e2 c33d94e a00140ec cfa68852 167020fc c8f39c40 f0966d52; do
  compare "$older" proto/koi/election/v1/charter.proto proto/koi/cluster
done
compare a946c933 proto
exit "$status"
