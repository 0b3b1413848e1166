// Finds the words in a unit's commands that may name a program, such as the script after `python3` or `su -c`.
import { basename, resolve } from 'node:path';

export interface ProgramWord {
  readonly path: string;
  /**
   * `started`: the command cannot work without it. `script`: an interpreter would read it. `word`: it counts only if
   * it is an executable program, since it may as well name a log, a database or this host's configuration.
   */
  readonly role: 'started' | 'script' | 'word';
}

/** A command as `systemctl show` prints it. It joins the arguments with spaces, whether they were quoted or not. */
const COMMAND = /^Exec\w+=\{ path=(.*?) ; argv\[\]=([\s\S]*?) ; ignore_errors=(yes|no) ; /gm;

const INTERPRETER = /^((ba|da|z)?sh|python|perl|ruby|php|lua|node|nodejs|java)[\d.]*$/;
const SCRIPT = /\.(sh|bash|py|pl|rb|php|phar|lua|[cm]?js|jar)$/;

/** Where systemd and shells look first for a name without a slash. The other places belong to packages. */
const LOCAL_PROGRAMS = ['/usr/local/sbin', '/usr/local/bin'];

function wordsIn(text: string, directory: string): readonly ProgramWord[] {
  if (text.includes('/')) return [{ path: resolve(directory, text), role: 'word' }];
  return LOCAL_PROGRAMS.map((one) => ({ path: resolve(one, text), role: 'word' }));
}

/** `shown`: the unit's `Exec…` properties. `directory`: its working directory. */
export function programWordsIn(shown: string, directory: string): readonly ProgramWord[] {
  return [...shown.matchAll(COMMAND)].flatMap(([, program = '', line = '', mayFail]) => {
    const isNeeded = mayFail === 'no';
    const texts = line.split(/[\s;&|<>()'"`]+/).filter((one) => /^[^-]/.test(one));
    const others = texts.slice(1).flatMap((text, index): readonly ProgramWord[] => {
      if (/[$*?]/.test(text)) return [];
      if (!SCRIPT.test(text) || !INTERPRETER.test(basename(texts[index] ?? '')))
        return wordsIn(text, directory);
      // A later interpreter may run in a container, or in another directory.
      const isStarted = isNeeded && index === 0 && text.startsWith('/');
      return [{ path: resolve(directory, text), role: isStarted ? 'started' : 'script' }];
    });
    const own: readonly ProgramWord[] = program.startsWith('/')
      ? [{ path: program, role: isNeeded ? 'started' : 'word' }]
      : wordsIn(program, directory);
    return [...own, ...others];
  });
}
