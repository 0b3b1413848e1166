// The style rules for whole files: their names, their opening comments, and the reasons for dependencies.
import { type Finding, fileName, isTypeScript, type SourceFile } from './source-text.ts';

/** Every source file starts with a comment about its purpose. */
export function openingFindings(file: SourceFile): readonly Finding[] {
  const opening = file.path.endsWith('.ts') ? /^(#!.*\n)?\/\// : undefined;
  const expected = file.path.endsWith('.proto') ? /^\/\// : opening;
  if (expected === undefined || expected.test(file.text)) return [];
  const message =
    'start with a comment that says what the file is for, and the most important thing to know';
  return [{ path: file.path, line: 1, message }];
}

const bannedNames = /^(utils?|helpers?|types?|common|manager|handler)$/;

/** File names describe the content. */
export function nameFindings(file: SourceFile): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  const name = fileName(file);
  const words = name.replace(/(\.(test|fixture))?\.ts$/, '').split('-');
  const banned = words.find((word) => bannedNames.test(word));
  if (banned === undefined) return [];
  const message = `"${banned}" says nothing: name the file after its one main export`;
  return [{ path: file.path, line: 0, message }];
}

/** Every dependency has its reason in lib/README.md. */
export function dependencyFindings(files: readonly SourceFile[]): readonly Finding[] {
  const reasons = files.find(({ path }) => path === 'lib/README.md')?.text ?? '';
  return files
    .filter((file) => fileName(file) === 'package.json')
    .flatMap((file) =>
      dependenciesOf(file.text)
        .filter((name) => !name.startsWith('@koi/') && !reasons.includes(`\`${name}\``))
        .map((name) => ({
          path: file.path,
          line: 0,
          message: `depends on ${name}: name it as \`${name}\` in lib/README.md, with the reason`,
        })),
    );
}

function dependenciesOf(text: string): readonly string[] {
  const content: unknown = JSON.parse(text);
  const kinds = ['dependencies', 'devDependencies', 'optionalDependencies', 'peerDependencies'];
  return kinds.flatMap((kind) => Object.keys(record(record(content)[kind])));
}

function record(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}
