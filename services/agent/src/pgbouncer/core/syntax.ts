// PgBouncer's configuration files, as their copy to another host has to know them.
import {
  commentLine,
  type Include,
  type Line,
  type Syntax,
  splitLines,
} from '../../configuration/core/configuration-tree.ts';
import type { SettingKind, SettingRules } from '../../configuration/core/kept-settings.ts';
import { HIDDEN, shownValue } from '../../configuration/core/line-difference.ts';

function kindOf(name: string): SettingKind {
  if (/^(logfile|pidfile|unix_socket_dir|user|peer_id|syslog_ident)$/.test(name)) return 'host';
  if (name === 'listen_addr') return 'address';
  return /^(client|server)_tls_\w+_file$/.test(name) ? 'file' : 'shared';
}

export const POOLER_RULES: SettingRules = { kindOf };

function isCommentOrBlank(text: string): boolean {
  return /^\s*([#;]|$)/.test(text);
}

/** The auth_file: a name and a password in each line. */
export const USERS: Syntax = {
  linesIn: (all) =>
    splitLines(all).map((text) => {
      if (isCommentOrBlank(text)) return commentLine(text);
      const name = `user ${/^\s*"((?:[^"]|"")*)"\s+"/.exec(text)?.[1] ?? HIDDEN}`;
      return { text, name, value: text.trim(), shown: `${name} ${HIDDEN}` };
    }),
};

/** The auth_hba_file and the auth_ident_file. Options may have passwords. */
const RULES: Syntax = {
  linesIn: (all) =>
    splitLines(all).map((text) => {
      if (isCommentOrBlank(text)) return commentLine(text);
      const value = text.replace(/#.*/s, '').trim().replace(/\s+/g, ' ');
      return { text, name: 'access rule:', value, shown: value.replace(/=.*/, `=${HIDDEN}`) };
    }),
};

const NAMED: Readonly<Record<string, Syntax>> = {
  auth_file: USERS,
  auth_hba_file: RULES,
  auth_ident_file: RULES,
};

function iniLine(text: string, heading: string | undefined): Line {
  if (isCommentOrBlank(text) || /^\s*\[[^\]]*\]\s*$/.test(text)) return commentLine(text);
  const included = /^\s*%include[ \t]+(.*\S)/s.exec(text)?.[1];
  if (included !== undefined) {
    const includes = [{ path: included, syntax: INI }];
    return { text, name: '%include', value: included, shown: text.trim(), includes };
  }
  const [, key, value = ''] = /^\s*(?:\[[^\]]*\]\s*)?([^=]*?)\s*=\s*(.*?)\s*$/s.exec(text) ?? [];
  if (!key) return { text, name: 'unreadable line:', value: text, shown: HIDDEN };
  // An included file may continue any section, so only settings have no parameters.
  const isSetting = heading === '[pgbouncer]' || !value.includes('=');
  const name = isSetting ? key : `entry ${key}`;
  const shown = isSetting
    ? shownValue(key, value)
    : value.replace(/(password\s*=).*/s, `$1${HIDDEN}`);
  const syntax = value === '' || !Object.hasOwn(NAMED, name) ? undefined : NAMED[name];
  const includes: readonly Include[] | undefined = syntax && [{ path: value, syntax }];
  return { text, name, value, shown: `${key} = ${shown}`, ...(includes && { includes }) };
}

export const INI: Syntax = {
  linesIn(text) {
    let heading: string | undefined;
    return splitLines(text).map((one) => {
      heading = /^\s*(\[[^\]]*\])/.exec(one)?.[1] ?? heading;
      return { ...iniLine(one, heading), ...(heading && { heading }) };
    });
  },
};
