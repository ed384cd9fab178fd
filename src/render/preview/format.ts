import pc from 'picocolors';
import {
  changedLines,
  colored,
  groupEqualFiles,
  plural,
  printable,
  printableLine,
  truncatedList,
} from '../../lib/text/index.ts';
import type { Difference } from './compare.ts';
import type { PreviewFile } from './dry-run.ts';
import type { PreviewedKeyChange } from './key-changes.ts';

const LINE_FEED = 10;

/** Formats rendered files: a single file as it is, several files each under a heading with its name. */
export function formatContents(files: readonly PreviewFile[], color: boolean): Buffer {
  const [only] = files;
  if (files.length === 1) return only?.content ?? Buffer.alloc(0);
  const c = pc.createColors(color);
  const parts: Buffer[] = [];
  for (const { resource, content } of files) {
    if (content === undefined) continue;
    const gap = parts.length === 0 ? '' : '\n';
    parts.push(Buffer.from(`${gap}${c.bold(`==> ${printableLine(resource.dest)} <==`)}\n`), content);
    if (content.length > 0 && content.at(-1) !== LINE_FEED) parts.push(Buffer.of(LINE_FEED));
  }
  return Buffer.concat(parts);
}

interface FormatOptions {
  readonly color: boolean;
  readonly isTerminal: boolean;
}

const MAX_NAMED_FILES = 3;

/** Formats the differences of all files. Only a terminal gets equal ones grouped, since any other output may be a patch. */
export function formatDifferences(differences: readonly Difference[], options: FormatOptions): string {
  const shown = differences.filter(isShown);
  const groups = options.isTerminal
    ? groupEqualFiles(shown, ({ status, attributes, diff, keys, moreKeys }) => [
        status,
        attributes,
        diff && changedLines(diff),
        keys,
        moreKeys,
      ])
    : shown.map((difference) => [difference] as const);
  const textOf = ([first, ...others]: readonly [Difference, ...Difference[]]): string => {
    const names = printableLine(
      truncatedList(
        others.map(({ dest }) => dest),
        MAX_NAMED_FILES,
      ),
    );
    const more = `# the same in ${plural(others.length, 'more file')}: ${names} (name a file to see its diff)\n`;
    return formatDifference(first, options) + (others.length === 0 ? '' : more);
  };
  return groups.map(textOf).join('\n');
}

function isShown({ status, keys }: Difference): boolean {
  return status !== 'failed' && status !== 'blocked' && (status !== 'up to date' || keys.length > 0);
}

/** Formats one file's differences for people and for patch(1), which ignores lines outside a diff. */
function formatDifference(difference: Difference, { color, isTerminal }: FormatOptions): string {
  const { dest, status, attributes, diff, keys } = difference;
  const headings = attributes.map((attribute) => `# ${dest}: ${attribute}`);
  if (keys.length > 0) {
    headings.push(`# ${dest}`, ...keys.map((key) => `# ${formatKeyChange(key)}`));
    if (difference.moreKeys > 0) headings.push(`# and ${difference.moreKeys} more keys`);
    if (status === 'up to date') headings.push('# the text is the same');
  }
  if (diff === undefined) headings.push(`# ${dest} differs: too large, or not text, to be shown`);
  const heading = headings.map((line) => `${line}\n`).join('');
  if (!color) return isTerminal ? printable(heading + (diff ?? '')) : heading + (diff ?? '');
  const c = pc.createColors(true);
  const bold = printable(heading).replace(/^.+$/gm, (line) => c.bold(line));
  return bold + colored(diff ?? '', c);
}

function formatKeyChange({ key, type, revision }: PreviewedKeyChange): string {
  // A key may contain a line break, but the heading must be a single line.
  const name = printableLine(key) === key ? key : JSON.stringify(key);
  return `${name} ${type}${revision === undefined ? '' : ` at rev ${revision}`}`;
}
