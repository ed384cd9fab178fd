import { compareBytes } from '../lib/text/index.ts';

/** A part of a key that is a whole number, as the names of a list's items are. */
const NUMBER = /(?<=^|\/)(?:0|[1-9]\d{0,14})(?=\/|$)/g;

/**
 * Takes names, paths or pairs that are sorted by bytes. In each directory, moves the numbers to the front, in their order,
 * so that a list's item 10 follows its item 9.
 */
export function numbersFirst<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string = String,
): readonly Item[] {
  if (!items.some((item) => keyOf(item).search(NUMBER) >= 0)) return items;
  return items
    .map((item) => ({ item, rank: keyOf(item).replace(NUMBER, (digits) => digits.padStart(16, '\0')) }))
    .sort((a, b) => compareBytes(a.rank, b.rank))
    .map(({ item }) => item);
}
