import { inSubtrees } from '../../backends/index.ts';
import { compileGlob, doubleStarMistake } from '../../lib/index.ts';
import type { FunctionContext, TemplateFunction } from '../function.ts';
import type { KeyArgument, KeyView } from '../types.ts';
import { isList } from '../values.ts';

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

/** consul-template's functions, whose path may omit its leading slash. */
const ADDS_SLASH = /^(keyOrDefault|safeLs|tree|safeTree)$/;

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

/** Whether a path can match a key that a resource sees. A `directory` stands for its own key, and for all below it. */
export function canMatch(
  { prefix, subtrees }: { readonly prefix: string; readonly subtrees: readonly string[] },
  path: string,
  kind: KeyArgument,
): boolean {
  const literal = kind === 'glob' ? compileGlob(path).literal : path;
  if (inSubtrees(subtrees, prefix + literal)) return true;
  // The visible keys may begin deeper: below a directory, or where a pattern continues.
  if (kind !== 'directory' && literal === path) return false;
  const start = prefix + (kind === 'directory' ? path.replace(/\/*$/, '/') : literal);
  return subtrees.some((subtree) => subtree.startsWith(start));
}

/**
 * Returns why the path of a function that reads the store can't match the keys that are meant; undefined if it can. A
 * pattern must be valid.
 */
export function mistakeInPath(
  name: string,
  written: string,
  keys: Pick<KeyView, 'canExist'>,
  resource?: string,
): string | undefined {
  const kind = keyArgument(name) ?? 'key';
  const path = ADDS_SLASH.test(name) ? written.replace(/^\/?/, '/') : written;
  const isRoot = kind === 'directory' ? /^\/*$/.test(path) : path === '/';
  const malformed = isRoot ? undefined : mistakeInForm(path, kind);
  if (malformed !== undefined || keys.canExist(path, kind)) return malformed;
  return outsideKeys(resource);
}

export function outsideKeys(resource = 'this resource'): string {
  return `the path lies outside the keys of ${resource}: add it to keys, or correct it`;
}

/** A directory may end with slashes, and a pattern may begin with what matches a slash or nothing. */
function mistakeInForm(path: string, kind: KeyArgument): string | undefined {
  const recursive = kind === 'glob' ? doubleStarMistake(path) : undefined;
  if (recursive !== undefined)
    return `${recursive}: use tree for all keys below a directory, or write one * for each level`;
  if (!(kind === 'glob' ? /^[/*[\\]/ : /^\//).test(path))
    return "the path can't match any key: begin it with a slash";
  if (kind === 'glob' && /[^*/]\/$/.test(path))
    return "the pattern can't match any key, because it ends with a slash: add * to list the keys in that directory";
  if (kind === 'directory' ? /\/\/[^/]/.test(path) : path.endsWith('/') || path.includes('//'))
    return "the path can't match any key, because a part of it is empty: remove the extra slash, or check what is inserted there";
  return undefined;
}

/** Returns the error for a literal pattern that is only the path of a directory; undefined for any other. */
function missingWildcard({ keys, literals }: FunctionContext, pattern: string): string | undefined {
  if (/[*?[\\]/.test(pattern) || !literals.includes(pattern)) return undefined;
  const slash = pattern.lastIndexOf('/');
  const { value, isDirectory } = keys.entry(pattern.slice(0, slash), pattern.slice(slash + 1));
  // A variable such as DB_USER doesn't mean that the optional DB is a directory.
  if (!isDirectory || value || keys.isVariableGroup(pattern)) return undefined;
  return 'the pattern matches no key, because it names a directory: add /* to list the keys in that directory';
}

/** Makes a function that reads the store report a mistake in its path, so that a default or a short list doesn't hide it. */
export function checkingPath(fn: TemplateFunction): TemplateFunction {
  if (keyArgument(fn.name) === undefined) return fn;
  const run: TemplateFunction['run'] = (context, args) => {
    // The function's own errors take precedence.
    const result = fn.run(context, args);
    const path = args[0] as string;
    const braces = path.includes('{{') && context.literals.includes(path) ? bracesInKey(path) : undefined;
    const isEmptyGlob = keyArgument(fn.name) === 'glob' && isList(result) && result.length === 0;
    const mistake =
      braces ??
      mistakeInPath(fn.name, path, context.keys) ??
      (isEmptyGlob ? missingWildcard(context, path) : undefined);
    if (mistake !== undefined) context.reportMistake(mistake);
    return result;
  };
  return { ...fn, run };
}
