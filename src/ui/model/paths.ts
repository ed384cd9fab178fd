// Hosts don't list the items of a `for_each`. They report a pattern instead, such as /etc/nginx/sites/{{name}}.conf.

const PLACEHOLDER = /\{\{\s*\.?(?:name|item)\s*\}\}/;

/** The text before the first placeholder of a pattern, and after the last. */
interface Ends {
  readonly prefix: string;
  readonly suffix: string;
}

export function isPattern(path: string): boolean {
  return PLACEHOLDER.test(path);
}

function endsOf(pattern: string): Ends {
  const parts = pattern.split(PLACEHOLDER);
  return { prefix: parts[0] ?? '', suffix: parts.at(-1) ?? '' };
}

/** Many hosts share one list of paths, which is indexed once. */
const indexes = new WeakMap<
  readonly string[],
  { readonly paths: ReadonlySet<string>; readonly patterns: readonly (Ends & { readonly path: string })[] }
>();

function indexOf(files: readonly string[]) {
  const index = indexes.get(files) ?? {
    paths: new Set(files),
    patterns: files
      .filter(isPattern)
      .map((path) => ({ path, ...endsOf(path) }))
      .sort((a, b) => b.prefix.length + b.suffix.length - a.prefix.length - a.suffix.length),
  };
  indexes.set(files, index);
  return index;
}

/** Returns the most specific pattern among a host's paths that a file matches; the file itself if it is listed, or none does. */
export function declaredPath(files: readonly string[], dest: string): string {
  const { paths, patterns } = indexOf(files);
  if (paths.has(dest)) return dest;
  return (
    patterns.find(({ prefix, suffix }) => dest.startsWith(prefix) && dest.endsWith(suffix))?.path ?? dest
  );
}

/** Whether a path or a pattern is itself among a host's paths. */
export function isDeclared(files: readonly string[], path: string): boolean {
  return indexOf(files).paths.has(path);
}

/** Returns the first of `dests` that is among a host's paths, or matches one of its patterns. */
export function findFile(files: readonly string[], dests: Iterable<string>): string | undefined {
  const { paths } = indexOf(files);
  for (const dest of dests) if (paths.has(declaredPath(files, dest))) return dest;
  return undefined;
}

/** Returns the path that the item of a file, which matches `pattern`, has with another pattern. */
export function withPattern(dest: string, pattern: string, other: string): string {
  if (!isPattern(other)) return other;
  const [from, to] = [endsOf(pattern), endsOf(other)];
  return to.prefix + dest.slice(from.prefix.length, dest.length - from.suffix.length) + to.suffix;
}
