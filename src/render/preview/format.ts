import pc from 'picocolors';
import { colored, printable, printableLine } from '../../lib/text/index.js';
import type { Difference } from './compare.js';
import type { PreviewedKeyChange } from './key-changes.js';
import type { PreviewFile } from './previewer.js';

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

/**
 * Formats one file's differences for people and for patch(1), which ignores lines outside a diff. Returns an empty
 * string if there are none.
 */
export function formatDifference(difference: Difference, { color, isTerminal }: FormatOptions): string {
  const { dest, status, attributes, diff, keys } = difference;
  if (status === 'failed' || status === 'blocked') return '';
  if (status === 'up to date' && keys.length === 0) return '';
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
