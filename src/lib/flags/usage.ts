import { formatDuration } from '../duration.ts';
import type { FlagSet, FlagSpec } from './spec.ts';

/** The width of a help text, in columns. */
const WIDTH = 100;

/** The widest left column. A longer term gets a line of its own, so that it doesn't narrow all descriptions. */
const MAX_TERM_WIDTH = 40;

/** A command, a flag or an example, and its description. */
export type UsageRow = readonly [term: string, description: string];

/** Rows by their heading. */
export type Sections = Readonly<Record<string, readonly UsageRow[]>>;

/** Each flag with its default, as on a command line, and its description. */
export function flagRows(flags: FlagSet): readonly UsageRow[] {
  const shown = Object.entries(flags).filter(([, { hidden }]) => hidden !== true);
  return shown.map(([name, spec]) => {
    const short = spec.short === undefined ? '    ' : `-${spec.short}, `;
    const also = (spec.synonyms ?? []).map((synonym) => `; also --${synonym}`).join('');
    return [`${short}--${name}${formatDefault(spec)}`, spec.usage + also];
  });
}

/** The flags with their defaults, aligned. */
export function flagLines(flags: FlagSet): string {
  return formatRows(flagRows(flags));
}

/** Formats each section that has rows: an empty line, its heading, and its rows in two columns. */
export function formatSections(sections: Sections): string {
  return Object.entries(sections)
    .map(([heading, rows]) => (rows.length === 0 ? '' : `\n${heading}:\n${formatRows(rows)}`))
    .join('');
}

/** Two aligned columns, of which the second is wrapped. */
export function formatRows(rows: readonly UsageRow[]): string {
  const lengths = rows.map(([term]) => term.length).filter((length) => length <= MAX_TERM_WIDTH);
  const margin = ' '.repeat(Math.max(0, ...lengths) + 4);
  return rows
    .map(([term, description]) => {
      const left = `  ${term}  `;
      return left.length > margin.length
        ? `  ${term}\n${fill(margin, description)}`
        : fill(left.padEnd(margin.length), description);
    })
    .join('');
}

/** Wraps the long lines of a text that ends with a newline. A line with two columns continues in the second. */
export function wrapLines(text: string): string {
  return text.replace(/^( *)(\S.*? {2,})?(.*)\n/gm, (line, indent, term = '', rest) =>
    line.length <= WIDTH + 1 ? line : fill(indent + term, rest),
  );
}

/** Writes the words of `text` after `start`, and continues below the first word. */
function fill(start: string, text: string): string {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || start.length + last.length + 1 + word.length > WIDTH) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return `${start}${lines.join(`\n${' '.repeat(start.length)}`)}\n`;
}

/** The default as it follows the flag's name, such as `=10s`; empty for a boolean that is off. */
function formatDefault(spec: FlagSpec): string {
  switch (spec.kind) {
    case 'boolean':
      return spec.default ? '=true' : '';
    case 'duration':
      return `=${formatDuration(spec.default)}`;
    case 'list':
      return `=${spec.default.join(spec.separator ?? ',')}`;
    case 'integer':
      return `=${spec.default}`;
    case 'string':
      return `=${JSON.stringify(spec.default)}`;
  }
}
