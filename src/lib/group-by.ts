/** `Map.groupBy`, with a type which says that no group is empty. */
export function groupBy<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
): ReadonlyMap<Key, readonly [Item, ...Item[]]> {
  return Map.groupBy(items, keyOf) as Map<Key, [Item, ...Item[]]>;
}

/** The groups of {@link groupBy}, without their keys. */
export function groupsOf<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => unknown,
): (readonly [Item, ...Item[]])[] {
  return [...groupBy(items, keyOf).values()];
}
