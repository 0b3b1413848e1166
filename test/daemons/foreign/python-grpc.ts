// Finds out whether this machine has Debian's tools for gRPC in Python.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** Debian's Python finds Debian's modules. Another one may come first in the path. */
export const PYTHON = '/usr/bin/python3';

function succeeds(program: string, ...words: readonly string[]): boolean {
  return spawnSync(program, words).status === 0;
}

/** For `skipIfMissing`. Undefined: nothing is missing. */
export function missingPythonGrpc(): string | undefined {
  const packages = {
    'python3-grpcio': succeeds(PYTHON, '-c', 'import grpc, google.protobuf'),
    'protobuf-compiler-grpc': succeeds(
      'sh',
      '-c',
      'command -v protoc && command -v grpc_python_plugin',
    ),
    'libprotobuf-dev': existsSync('/usr/include/google/protobuf/timestamp.proto'),
  };
  const lacking = Object.entries(packages).flatMap(([name, isThere]) => (isThere ? [] : name));
  return lacking.length === 0 ? undefined : `Python's gRPC (apt install ${lacking.join(' ')})`;
}
