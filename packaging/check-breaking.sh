#!/bin/sh
# Compares the protos with those of each released commit. Fails if a client of a release would break.
set -eu
for release in f2c254d ef68232 05514e2; do
  echo "comparing proto/ with $release"
  buf breaking --against ".git#ref=$(git rev-parse "$release")"
done
