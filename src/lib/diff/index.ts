import { isUtf8 } from 'node:buffer';
import { maskCredentials } from '../credentials/protection.ts';
import { loadPackage } from '../package.ts';

export interface DiffOptions {
  /** Lines shown around a change. */
  readonly context: number;
  /** Maximum size of each side; larger texts aren't compared. */
  readonly maxBytes: number;
  /** Maximum time to search for the smallest difference, in milliseconds. */
  readonly maxMs: number;
  /** Longer diffs are truncated, with a note. */
  readonly maxLines: number;
}

/** For a terminal that also shows other output. */
const BRIEF: DiffOptions = { context: 3, maxBytes: 1024 * 1024, maxMs: 250, maxLines: 400 };

/** For requests that wait for the diff: it is complete, or there is none. */
export const WHOLE: DiffOptions = {
  context: 3,
  maxBytes: 16 * 1024 * 1024,
  maxMs: 5_000,
  maxLines: Number.POSITIVE_INFINITY,
};

/**
 * Returns a unified diff of a file's content, with `a/` and `b/` before its name (`/dev/null` if there is no file);
 * '' if nothing differs. Undefined if the content is too large, isn't text, or differs too much to be worth reading.
 */
export function unifiedDiff(
  path: string,
  before: Buffer | undefined,
  after: Buffer | undefined,
  options: Partial<DiffOptions> = {},
): string | undefined {
  const { context, maxBytes, maxMs, maxLines } = { ...BRIEF, ...options };
  if (!isComparable(before, maxBytes) || !isComparable(after, maxBytes)) return undefined;
  // Loaded on first use, because that takes 10 ms of a one-shot run.
  const { createTwoFilesPatch, FILE_HEADERS_ONLY } = loadPackage('diff');
  const name = path.replace(/^\//, '');
  const patch = createTwoFilesPatch(
    before === undefined ? '/dev/null' : `a/${name}`,
    after === undefined ? '/dev/null' : `b/${name}`,
    before?.toString('utf8') ?? '',
    after?.toString('utf8') ?? '',
    undefined,
    undefined,
    { context, timeout: maxMs, headerOptions: FILE_HEADERS_ONLY },
  );
  if (patch === undefined) return undefined;
  const masked = maskCredentials(patch);
  const lines = masked.split('\n');
  if (!lines.some((line) => line.startsWith('@@'))) return '';
  if (lines.length <= maxLines) return masked;
  return `${lines.slice(0, maxLines).join('\n')}\n(${lines.length - maxLines} more lines)\n`;
}

/** Stands for the diff of a sensitive file in the output of a command that has --reveal. patch(1) ignores it. */
export function redactedDiff(path: string): string {
  return `# ${path} differs, and is sensitive: --reveal shows how\n`;
}

function isComparable(content: Buffer | undefined, maxBytes: number): boolean {
  return content === undefined || (content.length <= maxBytes && !content.includes(0) && isUtf8(content));
}
