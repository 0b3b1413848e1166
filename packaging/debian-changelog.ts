// Converts CHANGELOG.md into a Debian changelog, for `apt changelog` and the version of the package: one section per
// version, one paragraph per entry.

/** Returns the Maintainer field (name and e-mail address) from the text of debian/control. Throws if there is none. */
export function maintainerIn(control: string): string {
  const [, maintainer] = /^Maintainer: (.+)$/m.exec(control) ?? [];
  if (maintainer === undefined) throw new Error('packaging/debian/control has no Maintainer');
  return maintainer;
}

/**
 * Converts the text of CHANGELOG.md into that of debian/changelog. `version` replaces the heading of the newest
 * section. `epoch`, in Unix seconds, is the date of a section that has none.
 */
export function debianChangelog(
  markdown: string,
  version: string,
  epoch: number,
  maintainer: string,
): string {
  const [, ...sections] = markdown.split(/^## /m);
  return sections
    .map((section, index) => {
      const [head = '', ...body] = section.split('\n');
      const [name = '', date = ''] = head.split(', ');
      const entries = body.join('\n').trim().split(/\n\n+/).map(entry);
      // A version that is not released yet gets the date of its newest commit.
      const time = Date.parse(date.trim());
      const at = new Date(Number.isNaN(time) ? epoch * 1_000 : time);
      return [
        `koi (${index === 0 ? version : name.trim()}) unstable; urgency=medium`,
        '',
        ...entries,
        '',
        ` -- ${maintainer}  ${at.toUTCString().replace('GMT', '+0000')}`,
        '',
      ].join('\n');
    })
    .join('\n');
}

/**
 * Formats a paragraph as a changelog entry, wrapped at spaces. A line has at most 78 characters, unless a word is
 * longer.
 */
function entry(paragraph: string): string {
  const text = paragraph.replaceAll('**', '').replaceAll(/\s+/g, ' ');
  return `  * ${text.match(/(\S.{0,73}|\S+)(?= |$)/g)?.join('\n    ')}`;
}
