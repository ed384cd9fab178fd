// Writes confetd(8) and confetctl(1) into a directory, from the definitions that --help uses.
// Run by packaging/tree.mjs, which bundles it first.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GLOBAL_FLAGS } from '../src/cli/confetctl/globals.js';
import { COMMANDS } from '../src/cli/confetctl/registry.js';
import { API_2 } from '../src/cli/etcdctl-v2/registry.js';
import { packageVersion } from '../src/cli/version.js';
import type { FlagSet } from '../src/lib/flags/spec.js';
import { flagRows } from '../src/lib/flags/usage.js';
import { USAGE } from '../src/main/confetd.js';
import { DAEMON_FLAGS } from '../src/main/flags/flags.js';

const [directory = '.'] = process.argv.slice(2);
/** The date of the commit, so that the pages are reproducible. */
const date = new Date(Number(process.env.SOURCE_DATE_EPOCH ?? 0) * 1000).toISOString().slice(0, 10);

/** Escapes text for roff, in which a backslash, a leading dot or quote, and a bare hyphen or quote have a meaning. */
function escaped(text: string): string {
  const marks: Readonly<Record<string, string>> = {
    '\\': '\\e',
    '-': '\\-',
    "'": '\\(aq',
    '`': '\\(ga',
    '^': '\\(ha',
    '~': '\\(ti',
  };
  return text.replace(/[\\'`^~-]/g, (mark) => marks[mark] ?? mark).replace(/^\./gm, '\\&.');
}

/** Preformatted lines, such as those of an example. */
const verbatim = (text: string): string => `.nf\n${escaped(text)}\n.fi\n`;

/** Text whose lines may be filled, unless some are indented, as in a table. */
const prose = (text: string): string => (/^ /m.test(text) ? verbatim(text) : `${escaped(text)}\n`);

/** A list of terms with a description each. */
const terms = (rows: readonly (readonly [string, string])[]): string =>
  rows.map(([term, text]) => `.TP\n\\fB${escaped(term)}\\fR\n${escaped(text)}\n`).join('');

const flags = (set: FlagSet): string => terms(flagRows(set));

function page(title: string, section: number, summary: string, sections: readonly string[]): void {
  const head = `.TH ${title.toUpperCase()} ${section} "${date}" "confetd ${packageVersion()}"\n`;
  const text = `${head}.SH NAME\n${title} \\- ${escaped(summary)}\n${sections.join('')}`;
  writeFileSync(join(directory, `man${section}/${title}.${section}`), text);
}

const [about = '', usage = '', ...notes] = USAGE.trim().split('\n\n');
const usages = [...usage.matchAll(/^ {2}(.*?) {2,}(.*)$/gm)].map(
  ([, line = '', what = '']) => [line, what] as const,
);
page('confetd', 8, 'key-value store and renderer of configuration files', [
  `.SH SYNOPSIS\n${terms(usages)}`,
  `.SH DESCRIPTION\n${[about, ...notes].map(escaped).join('\n.PP\n')}\n`,
  `.SH OPTIONS\n${flags(DAEMON_FLAGS)}`,
  '.SH SEE ALSO\n\\fBconfetctl\\fR(1), \\fBconfetd\\-setup\\fR(8)\n',
]);

const commands: string[] = [];
for (const [name, entry] of Object.entries(COMMANDS)) {
  const { synopsis, description, flags: own } = await entry.load();
  commands.push(`.SS ${escaped(`${name} ${synopsis}`)}\n${escaped(entry.summary)}\n`);
  if (description !== undefined) commands.push(`.PP\n${prose(description)}`);
  commands.push(flags(own));
}
page('confetctl', 1, 'controls confetd and etcd', [
  '.SH SYNOPSIS\n\\fBconfetctl\\fR [flags] command [args]\n',
  `.SH COMMANDS\n${commands.join('')}`,
  `.SH COMMANDS OF API 2\nETCDCTL_API=2 selects all of them.\n${terms(Object.entries(API_2.commands).map(([name, { summary }]) => [name, summary]))}`,
  `.SH GLOBAL OPTIONS\n${flags(GLOBAL_FLAGS)}`,
  '.SH SEE ALSO\n\\fBconfetd\\fR(8)\n',
]);
