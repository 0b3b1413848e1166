#!/bin/sh
# Fails if gen/ differs from the code that proto/ generates.
set -eu

cd "$(dirname -- "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH
export PATH

fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT
trap 'exit 1' HUP INT TERM

buf generate -o "$fresh"
# This also finds files in gen/src that are not generated.
if ! diff -r "$fresh/gen/src" gen/src; then
  # shellcheck disable=SC2016 # The backquotes are part of the message.
  echo 'gen/ is not what proto/ generates: run `npm run gen` and commit the result' >&2
  exit 1
fi
