// The style rules for single lines that Biome does not have. Each finding says what to write instead.
import { type Finding, isTypeScript, type SourceFile } from './source-text.ts';

/** The longest permitted line, even if the formatter cannot break it. */
export const lineLengthMax = 120;

/** Finds asynchronous code in a core. Biome finds the globals that a core must not use. */
export function asyncFindings(file: SourceFile): readonly Finding[] {
  if (!/\/core\/.*(?<!\.test|\.fixture)\.ts$/.test(file.path)) return [];
  return file.text.split('\n').flatMap((text, index) => {
    const code = text.replace(/^\s*\/?\*.*|\/\/.*/, '');
    if (!/\b(async|await)\b/.test(code)) return [];
    const message = 'a core does not wait: return an effect, and take its outcome as an input';
    return [{ path: file.path, line: index + 1, message }];
  });
}

/** Finds words of one database in the agent's common decisions. */
export function databaseWordFindings(file: SourceFile): readonly Finding[] {
  if (!/^services\/agent\/src\/core\/.*(?<!\.test|\.fixture)\.ts$/.test(file.path)) return [];
  return file.text.split('\n').flatMap((text, index) => {
    const word = /\bWAL\b|\bpg_|timeline|\bslots?\b|binary log|binlog|relay log|GTID/i.exec(
      text,
    )?.[0];
    if (word === undefined) return [];
    const message = `${word} belongs to one database: move this to its directory, or take the word from its Dbms`;
    return [{ path: file.path, line: index + 1, message }];
  });
}

// Split, so that the rule does not find this file.
const notes = new RegExp(
  `\\b(${['TO' + 'DO', 'FIX' + 'ME', 'HA' + 'CK', 'XX' + 'X'].join('|')})\\b`,
);

/** Finds notes to oneself. Known limits belong in the documentation, and work in an issue. */
export function noteFindings(file: SourceFile): readonly Finding[] {
  return file.text.split('\n').flatMap((text, index) => {
    const note = notes.exec(text)?.[1];
    if (note === undefined) return [];
    const message = `${note}: do it, or write the limit into docs/development/ARCHITECTURE.md`;
    return [{ path: file.path, line: index + 1, message }];
  });
}

const silencer = /^\s*\/[/*]+\s*(@ts-(?:ignore|expect-error|nocheck)|biome-ignore[^:]*)(.*)$/;
const reasonLengthMin = 15;

/** Finds comments that silence the type checker or the linter without a reason. */
export function escapeFindings(file: SourceFile): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  return file.text.split('\n').flatMap((text, index) => {
    const [, name, rest = ''] = silencer.exec(text) ?? [];
    const reason = rest.replace(/[^a-z ]/gi, '').trim();
    if (name === undefined || reason.length >= reasonLengthMin) return [];
    const message = `${name} has no reason: say in its comment why it cannot be avoided`;
    return [{ path: file.path, line: index + 1, message }];
  });
}

/** Finds the usual form of a wait without a limit in a test: a loop that only sleeps, and looks at no clock. */
export function waitFindings(file: SourceFile): readonly Finding[] {
  if (!/^test\/.*\.ts$|\.(test|fixture)\.ts$/.test(file.path)) return [];
  const loops = file.text.matchAll(/^ *while (\(.*\))[\s{]+await (?:sleep|delay)\(\w+\);/gm);
  return [...loops].flatMap(({ 1: condition = '', index }) => {
    if (condition.includes('now()')) return [];
    const message = 'this wait has no limit: use `until` of lib/src/base/until.fixture.ts';
    return [{ path: file.path, line: file.text.slice(0, index).split('\n').length, message }];
  });
}

/** Finds lines that are too long for two windows next to each other. */
export function lengthFindings(file: SourceFile): readonly Finding[] {
  if (!/\.(ts|sh)$/.test(file.path)) return [];
  return file.text.split('\n').flatMap((text, index) => {
    if (text.length <= lineLengthMax) return [];
    const message = `${text.length} characters: break it at ${lineLengthMax} or before`;
    return [{ path: file.path, line: index + 1, message }];
  });
}
