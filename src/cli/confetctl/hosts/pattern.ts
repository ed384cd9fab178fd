// Builds values of --hosts.

/** Selects the hosts of these names. */
export function exactPattern(names: readonly string[]): string {
  return names.map(escapeName).join(',');
}

/** Narrows a pattern, so that it leaves out these hosts. */
export function withoutHosts(pattern: string, names: readonly string[]): string {
  return [pattern, ...names.map((name) => `!${escapeName(name)}`)].filter((part) => part !== '').join(',');
}

/** A comma separates globs even after a backslash, so a wildcard stands for it. */
function escapeName(name: string): string {
  return name.replace(/[\\*?[!]/g, '\\$&').replaceAll(',', '?');
}
