/** Formats a list of names, abbreviated if it has more than four: "a, b, c and 2 more". */
export function formatList(names: readonly string[]): string {
  const shown = names.length <= 4 ? names : names.slice(0, 3);
  const rest = names.length - shown.length;
  const parts = rest === 0 ? shown : [...shown, `${rest} more`];
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)}`;
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const MAX_PATH_LENGTH = 40;

/** Shortens a long path for a heading by dropping its first directories. The file's name always remains. */
export function shortPath(path: string): string {
  if (path.length <= MAX_PATH_LENGTH) return path;
  const slash = path.indexOf('/', path.length - MAX_PATH_LENGTH + 1);
  const start = slash === -1 ? path.lastIndexOf('/') : slash;
  return start <= 0 ? path : `…${path.slice(start)}`;
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
