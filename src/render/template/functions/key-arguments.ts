type KeyArgument = 'key' | 'glob' | 'directory';

/** The template functions that read the store, and the kind of their first argument. */
const ARGUMENT_KINDS: Readonly<Record<string, KeyArgument>> = {
  exists: 'key',
  get: 'key',
  getv: 'key',
  keyOrDefault: 'key',
  gets: 'glob',
  getvs: 'glob',
  ls: 'directory',
  lsdir: 'directory',
  safeLs: 'directory',
  tree: 'directory',
  safeTree: 'directory',
  validGetv: 'key',
  validGets: 'glob',
  validLs: 'directory',
  validLsdir: 'directory',
};

/** Returns the kind of a function's first argument; undefined if the function doesn't read the store. */
export function keyArgument(name: string): KeyArgument | undefined {
  return Object.hasOwn(ARGUMENT_KINDS, name) ? ARGUMENT_KINDS[name] : undefined;
}

/** Returns the error for a literal key with `{{…}}` in it, including the correct code; undefined if it has none. */
export function bracesInKey(key: string): string | undefined {
  const expressions: string[] = [];
  const format = key.replaceAll('%', '%%').replace(/\{\{([^{}]+)\}\}/g, (_, code: string) => {
    expressions.push(code.trim().includes(' ') ? `(${code.trim()})` : code.trim());
    return '%s';
  });
  if (expressions.length === 0) return undefined;
  return `{{…}} is not replaced inside quotes: write (printf ${JSON.stringify(format)} ${expressions.join(' ')})`;
}
