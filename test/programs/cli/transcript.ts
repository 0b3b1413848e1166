// Parses and writes transcripts: text files with changes of a cluster, command lines, and the expected output of each.
//
//   # a comment
//   run 10 s                   a change of the cluster (see transcript-change.ts)
//   $ koi-admin promote b      a command line
//   & run 2 s                  a change while it runs
//   > promoting b              a line of its standard output
//   ! koi-admin: hint: ...     a line of its standard error
//   exit 0                     its exit code

/** A command line and its expected output. */
export interface Exchange {
  /** The number of its first line, from 1. */
  readonly line: number;
  /** `koi-admin` or `koi-setup`. */
  readonly program: string;
  /** The text after the program's name. */
  readonly command: string;
  /** The changes while it runs. */
  readonly meanwhile: readonly string[];
  readonly answer: Answer;
}

/** The output and exit code of a command line. */
export interface Answer {
  readonly out: readonly string[];
  readonly err: readonly string[];
  readonly exit: number | undefined;
}

/** A line of the file, or a command line with its output. */
export type Step =
  | { readonly kind: 'comment'; readonly text: string }
  | { readonly kind: 'deed'; readonly text: string; readonly line: number }
  | ({ readonly kind: 'exchange' } & Exchange);

const PROMPT = /^\$ (koi-admin|koi-setup) *(.*)$/;

/** Parses a file. */
export function parseTranscript(text: string): readonly Step[] {
  const lines = text.replace(/\n+$/, '').split('\n');
  const steps: Step[] = [];
  for (let at = 0; at < lines.length;) {
    const line = lines[at] ?? '';
    if (line === '' || line.startsWith('#')) {
      steps.push({ kind: 'comment', text: line });
      at += 1;
    } else if (!PROMPT.test(line)) {
      steps.push({ kind: 'deed', text: line, line: at + 1 });
      at += 1;
    } else {
      const exchange = readExchange(lines, at);
      steps.push({ kind: 'exchange', ...exchange.read });
      at = exchange.next;
    }
  }
  return steps;
}

function readExchange(lines: readonly string[], start: number): { read: Exchange; next: number } {
  const out: string[] = [];
  const err: string[] = [];
  const meanwhile: string[] = [];
  let exit: number | undefined;
  let at = start + 1;
  for (; at < lines.length && exit === undefined; at += 1) {
    const [, mark = '', rest = ''] = /^([&>!])(?: (.*))?$/.exec(lines[at] ?? '') ?? [];
    const [, code] = /^exit (\d+)$/.exec(lines[at] ?? '') ?? [];
    if (mark === '>') out.push(rest);
    else if (mark === '!') err.push(rest);
    else if (mark === '&') meanwhile.push(rest);
    else if (code !== undefined) exit = Number(code);
    else break;
  }
  const [, program = '', command = ''] = PROMPT.exec(lines[start] ?? '') ?? [];
  const answer = { out, err, exit };
  return { read: { line: start + 1, program, command, meanwhile, answer }, next: at };
}

/** The text of the file with new outputs, in the order of the command lines. */
export function writeTranscript(steps: readonly Step[], answers: readonly Answer[]): string {
  let next = 0;
  const lines = steps.flatMap((step) => {
    if (step.kind !== 'exchange') return [step.text];
    const answer = answers[next] ?? step.answer;
    next += 1;
    const command = `$ ${step.program} ${step.command}`.trimEnd();
    return [command, ...step.meanwhile.map((text) => `& ${text}`), ...writeAnswer(answer)];
  });
  return `${lines.join('\n')}\n`;
}

/** An output in the format of the file. */
export function writeAnswer({ out, err, exit }: Answer): readonly string[] {
  return [
    ...out.map((line) => `> ${line}`.trimEnd()),
    ...err.map((line) => `! ${line}`.trimEnd()),
    ...(exit === undefined ? [] : [`exit ${exit}`]),
  ];
}
