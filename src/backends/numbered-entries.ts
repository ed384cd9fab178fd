/** A list is stored as keys named 0, 1, 2 and so on. Returns the items if these are all that a directory has. */
export function itemsOfList<T>(directory: Readonly<Record<string, T>>): T[] | undefined {
  // An object lists such names in the order of their numbers.
  const names = Object.keys(directory);
  const isList = names.length > 0 && names.every((name, index) => name === String(index));
  return isList ? Object.values(directory) : undefined;
}
