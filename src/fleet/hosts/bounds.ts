// Helpers for the lists and texts of a host's records, each of which has a limited size.

import * as v from 'valibot';

const MAX_TEXT_LENGTH = 1_000;
/** Of a subtree that is widened. */
const MAX_DEPTH = 5;

export const listOf = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.readonly());
export const StringsSchema = listOf(v.string());

/** Returns as many leading items as fit into `maxLength` characters of JSON. */
export function limitJsonLength<Item>(maxLength: number, items: readonly Item[]): readonly Item[] {
  let length = 0;
  const end = items.findIndex((item) => {
    length += JSON.stringify(item).length;
    return length > maxLength;
  });
  return end < 0 ? items : items.slice(0, end);
}

/** Replaces the deepest subtrees with their parents, until all fit into `maxLength` characters of JSON. */
export function widenSubtrees(maxLength: number, subtrees: readonly string[]): readonly string[] {
  let widened = subtrees;
  for (let depth = MAX_DEPTH; depth >= 0 && JSON.stringify(widened).length > maxLength; depth--)
    widened = [...new Set(widened.map((subtree) => ancestorOf(subtree, depth)))];
  return widened;
}

function ancestorOf(subtree: string, depth: number): string {
  // A subtree such as `/a/b//` also selects `/a/bc`.
  const names = subtree.replace(/\/[^/]*\/\/$/, '').split('/');
  return names.slice(0, depth + 1).join('/');
}

/** Keeps both ends, because the error is usually at the end of a command's output. */
export function truncateMiddle(text: string): string {
  const half = MAX_TEXT_LENGTH / 2;
  return text.length <= MAX_TEXT_LENGTH ? text : `${text.slice(0, half)}\n…\n${text.slice(-half)}`;
}
