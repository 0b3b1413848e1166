// Escapes and unescapes the fields of fstab, /proc/mounts and mountinfo, in which a space is written as \040.

export function escapeField(text: string): string {
  const codeOf = (one: string) => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`;
  return text.replaceAll(/[ \t\n\\]/g, codeOf);
}

export function unescapeField(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, code) =>
    String.fromCharCode(Number.parseInt(code, 8)),
  );
}

/** Returns the entries in the text of fstab or /proc/mounts. */
export function mountEntriesIn(text: string) {
  return text
    .split('\n')
    .filter((line) => !/^[ \t]*(#|$)/.test(line))
    .map((line) => {
      const fields = line.match(/[^ \t\r]+/g) ?? [];
      const [source = '', target = '', type = '', options = ''] = fields.map(unescapeField);
      return { source, target, type, options: options.split(',') };
    });
}
