// Gives a directory a file system without room, as an agent finds its own when /run is full.
import { execFileSync } from 'node:child_process';

/** The directory keeps its files. Returns a function that makes room again, and keeps what has changed. */
export function fillDirectory(directory: string): () => void {
  const run = (script: string) => execFileSync('sh', ['-ec', script, 'sh', directory]);
  // The shell stays in the directory that the mount covers.
  run(`cd "$1"; mount -t tmpfs -o size=1m tmpfs "$1"; cp -a . "$1"
    cat /dev/zero >"$1/filler" 2>/dev/null || true`);
  return () => {
    run(`cd "$1"; rm filler; umount --lazy "$1"; find "$1" -mindepth 1 -delete; cp -a . "$1"`);
  };
}
