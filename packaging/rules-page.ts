// The text of docs/development/AGENT-RULES.md, from the tables by which the database agents decide.
import { type ListedRule, RULE_CATALOGUE } from './rule-catalogue.ts';

/**
 * Returns the Markdown page that lists all rules of the database agents. `origin` is the HTML comment that marks the
 * page as generated.
 */
export function rulesPage(origin: string): string {
  const databases = Object.keys(RULE_CATALOGUE);
  const links = databases.map((name) => `[${name}](#${name.toLowerCase().replaceAll(' ', '-')})`);
  const sections = Object.entries(RULE_CATALOGUE).map(([database, tables]) => {
    const parts = Object.entries(tables).map(([name, rules]) =>
      ruleTable(`${database}: ${name}`, rules),
    );
    return `## ${database}\n${parts.join('\n')}`;
  });
  return `# Rules of the database agents
${origin}
\`koi-admin why -o wide\` and \`koi-admin status -o wide\` show the rule that has ended a service's last scripts.
Look it up here: ${links.join(', ')}.

Each [action](../reference/koi-service.md) has a table, and **the first rule that applies decides**. It orders a step,
waits, or ends the action. After a step or a wait, the agent looks at the server again, and starts from the top. A rule
that names a kind of server applies to no other. Further tables decide about data within a step or a repair.

${sections.join('\n')}`;
}

function ruleTable(title: string, rules: readonly ListedRule[]): string {
  const rows = rules.map(({ name, server, about }) => {
    return `| \`${name}\` | ${server === undefined ? '' : `*${server}:* `}${about} |`;
  });
  return `### ${title}\n| rule | meaning |\n|---|---|\n${rows.join('\n')}\n`;
}
