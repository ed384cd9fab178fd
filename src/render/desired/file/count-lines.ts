import { addCount } from '../../../lib/index.ts';
import { commonEnds } from './common-ends.ts';

/** Larger files would take too long. */
const MAX_BYTES = 1024 * 1024;
const LINE_BREAK = 10;

/**
 * Counts the lines that only one of two texts has. A line that was only moved doesn't count. Undefined if a text is too
 * large.
 */
export function countLines(
  before: Buffer | undefined,
  after: Buffer | undefined,
): { readonly added: number; readonly removed: number } | undefined {
  const [left, right] = [before, after].map((text) => text ?? Buffer.alloc(0)) as [Buffer, Buffer];
  if (left.length + right.length > 2 * MAX_BYTES) return undefined;
  if (left.length === 0) return { added: numberOfLines(right), removed: 0 };
  const [was, is] = withoutCommonLines(left, right);
  const surplus = new Map<string, number>();
  for (const line of linesOf(was)) addCount(surplus, line, 1);
  const added = linesOf(is).filter((line) => addCount(surplus, line, -1) < 0).length;
  return { added, removed: surplus.values().reduce((sum, count) => sum + Math.max(0, count), 0) };
}

/** Cuts off the lines at the start and at the end that both texts have. */
function withoutCommonLines(a: Buffer, b: Buffer): readonly [Buffer, Buffer] {
  const { head, tail } = commonEnds(a, b);
  const start = a.subarray(0, head).lastIndexOf(LINE_BREAK) + 1;
  const lineEnd = a.indexOf(LINE_BREAK, a.length - tail);
  const rest = lineEnd < 0 ? 0 : a.length - lineEnd - 1;
  return [a.subarray(start, a.length - rest), b.subarray(start, b.length - rest)];
}

/** A last line without a line break counts. */
export function numberOfLines(text: Buffer): number {
  let count = text.length === 0 || text.at(-1) === LINE_BREAK ? 0 : 1;
  for (let at = 0; at < text.length; at++) if (text[at] === LINE_BREAK) count++;
  return count;
}

/** The bytes of each line; a line break at the end doesn't begin another line. */
function linesOf(text: Buffer): readonly string[] {
  const lines = text.toString('latin1').split('\n');
  return lines.at(-1) === '' ? lines.slice(0, -1) : lines;
}
