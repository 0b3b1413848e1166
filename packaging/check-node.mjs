// Refuses a Node that is too old for the sources, before it fails with an unclear error. On x86-64 and 64-bit ARM
// Linux `npm ci` installs the right one. This is plain JavaScript, so that an old Node can read it.
if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `koi needs Node 26 or newer; this is ${process.versions.node} (${process.execPath}).`,
  );
  console.error(
    'Install a newer Node, or run "npm ci" on Linux x86-64 or arm64, which installs a suitable one.',
  );
  process.exit(1);
}
