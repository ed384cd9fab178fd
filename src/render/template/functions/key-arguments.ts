import { doubleStarMistake } from '../../../lib/index.js';
import type { FunctionContext } from '../function.js';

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

/** Returns the error for a pattern that is meant to match keys at any depth; undefined for any other. */
export function recursivePattern(pattern: string): string | undefined {
  const mistake = doubleStarMistake(pattern);
  return mistake && `${mistake}: use tree for all keys below a directory, or write one * for each level`;
}

/** Reports a path that can't match the keys that are meant, so that a default or a short list doesn't hide it. */
export function checkKeyPath(context: FunctionContext, path: string, kind: KeyArgument): void {
  // A directory may end with slashes, and a pattern may begin with what matches a slash or nothing.
  const isRoot = kind === 'directory' ? /^\/*$/.test(path) : path === '/';
  if (isRoot) return;
  const recursive = kind === 'glob' ? recursivePattern(path) : undefined;
  if (recursive !== undefined) context.reportMistake(recursive);
  else if (!(kind === 'glob' ? /^[/*[\\]/ : /^\//).test(path))
    context.reportMistake("the path can't match any key: begin it with a slash");
  else if (kind === 'glob' && /[^*/]\/$/.test(path))
    context.reportMistake(
      "the pattern can't match any key, because it ends with a slash: add * to list the keys in that directory",
    );
  else if (kind === 'directory' ? /\/\/[^/]/.test(path) : path.endsWith('/') || path.includes('//'))
    context.reportMistake(
      "the path can't match any key, because a part of it is empty: remove the extra slash, or check what is inserted there",
    );
}
