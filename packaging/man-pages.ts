// Writes confetd(8) and confetctl(1) into a directory, from the definitions that --help uses.
// Run by packaging/debian/rules.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GLOBAL_FLAGS } from '../src/cli/confetctl/globals.js';
import { EXAMPLES as CONFETCTL_EXAMPLES } from '../src/cli/confetctl/help.js';
import { COMMANDS } from '../src/cli/confetctl/registry.js';
import { API_2 } from '../src/cli/etcdctl-v2/registry.js';
import { packageVersion } from '../src/cli/version.js';
import type { FlagSet } from '../src/lib/flags/spec.js';
import { flagRows, type Row, wrapLines } from '../src/lib/flags/usage.js';
import { DAEMON_FLAGS } from '../src/main/flags/flags.js';
import { ABOUT, EXAMPLES, FLAG_SYNTAX, flagSections, splitFlags, USAGES } from '../src/main/help.js';
import { SUBCOMMANDS } from '../src/main/subcommands.js';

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
const terms = (rows: readonly Row[]): string =>
  rows.map(([term, text]) => `.TP\n\\fB${escaped(term.trim())}\\fR\n${escaped(text)}\n`).join('');

const flags = (set: FlagSet): string => terms(flagRows(set));

function page(title: string, section: number, summary: string, sections: readonly string[]): void {
  const head = `.TH ${title.toUpperCase()} ${section} "${date}" "confetd ${packageVersion()}"\n`;
  const text = `${head}.SH NAME\n${title} \\- ${escaped(summary)}\n${sections.join('')}`;
  writeFileSync(join(directory, `man${section}/${title}.${section}`), text);
}

const subcommands: string[] = [];
for (const [name, entry] of Object.entries(SUBCOMMANDS)) {
  const { usage, flags: all } = await entry.load();
  const { main, others } = splitFlags(all);
  const paragraphs = wrapLines(usage).trim().split('\n\n').map(prose);
  subcommands.push(`.SS confetd ${name}\n${paragraphs.join('.PP\n')}${flags(main)}`);
  const shared = Object.keys(others).map((flag) => `--${flag}`);
  if (shared.length > 0) subcommands.push(`.PP\n${prose(`Also, as under OPTIONS: ${shared.join(', ')}.`)}`);
}
const options = Object.entries(flagSections(DAEMON_FLAGS)).map(
  ([heading, rows]) => `.SS ${escaped(heading)}\n${terms(rows)}`,
);
page('confetd', 8, 'key-value store and renderer of configuration files', [
  `.SH SYNOPSIS\n${terms(USAGES)}`,
  `.SH DESCRIPTION\n${escaped(ABOUT)}`,
  `.SH COMMANDS\n${subcommands.join('')}`,
  `.SH OPTIONS\n${escaped(FLAG_SYNTAX)}${options.join('')}`,
  `.SH EXIT STATUS\n${terms([
    ['0', 'success'],
    ['1', 'an error that may be temporary, a rejected setting, or with --onetime a resource that failed'],
    ['2', 'a mistake in the command line; render and validate have their own codes'],
    ['78', 'the data directory needs an operator; a restart would only repeat the error'],
  ])}`,
  `.SH FILES\n${terms([
    ['/etc/confetd/confetd.yaml', 'the settings of confetd.service'],
    ['/etc/confetd/conf.d/', 'the resources: which files to render, and which services load them'],
    ['/etc/confetd/templates/', 'the templates'],
    ['/var/lib/confetd/', 'the data of confetd.service'],
  ])}`,
  `.SH EXAMPLES\n${terms(EXAMPLES)}`,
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
  `.SH EXAMPLES\n${terms(CONFETCTL_EXAMPLES)}`,
  '.SH SEE ALSO\n\\fBconfetd\\fR(8)\n',
]);
