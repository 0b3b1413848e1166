# For the launchers in services/*/bin, which set `self` to their own path. Sets `bundle` to the compiled program, and
# `node` to a Node that can run it. A command is a launcher, not the program itself, because npm links commands before
# anything is compiled, and the host's own Node may be too old.
# shellcheck shell=sh disable=SC2154

program=${self##*/}
package=${self%/bin/*}
bundle=$package/dist/$program.js

# 70: the installation is incomplete, nothing was started.
refuse() {
  printf '%s: %s\n' "$program" "$1" >&2
  exit 70
}

# Takes the Node from the nearest node_modules above, whose version package-lock.json pins. Without one, it takes the
# host's, if that is new enough.
find_node() {
  folder=$package
  while [ -n "$folder" ]; do
    pinned=$folder/node_modules/node-linux-$architecture/bin/node
    if [ -x "$pinned" ]; then
      node=$pinned
      return
    fi
    folder=${folder%/*}
  done
  # shellcheck disable=SC2016 # The backquotes are part of the message.
  node=$(command -v node) ||
    refuse 'no Node.js found: run `npm ci`, or install Node.js 26 or newer'
  version=$("$node" --version)
  major=${version#v}
  if [ "${major%%.*}" -lt 26 ]; then
    refuse "$node is $version: run \`npm ci\`, or install Node.js 26 or newer"
  fi
}

case $(uname -m) in
  x86_64) architecture=x64 ;;
  aarch64 | arm64) architecture=arm64 ;;
  *) architecture=none ;;
esac

if [ ! -f "$bundle" ]; then
  root=$package
  # In a checkout, the build runs two directories up. An installed npm package has no such directory.
  if [ -f "$package/../../packaging/build.ts" ]; then root=$(cd "$package/../.." && pwd -P); fi
  refuse "not built yet: run \`npm run build\` in $root"
fi
find_node
