/** Adds to the count of a key, and returns the sum. A key whose count is 0 leaves the map. */
export function addCount<Key>(
  counts: Pick<Map<Key, number>, 'get' | 'delete'> & { set(key: Key, count: number): unknown },
  key: Key,
  step: number,
): number {
  const count = (counts.get(key) ?? 0) + step;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}
