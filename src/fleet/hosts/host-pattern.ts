import { attempt, compileGlob } from '../../lib/index.ts';

const MAX_PATTERN_LENGTH = 10_000;
/** A glob with special characters becomes a regular expression, whose cost grows faster than its number of stars. */
const MAX_SPECIAL_CHARACTERS = 256;
const MAX_GLOB_LENGTH = 512;
const MAX_STARS_PER_GLOB = 10;
const MAX_READABLE_GLOBS = 10;

/** The name that a host was given, without the suffix that it has while that name is taken: `web` for `web~2`. */
export function withoutSuffix(host: string): string {
  return host.replace(/~\d+$/, '');
}

/**
 * Compiles a list of globs such as `web-*,lb-?,!web-3`. A host matches if no glob with a `!` matches its name, and
 * either one of the others does or there are none. `web` also matches `web~2`, which is a second host of that name.
 * @throws if a glob is malformed.
 */
export function hostMatcher(pattern: string): (host: string) => boolean {
  const parts = globsOf(pattern);
  const included = parts.filter((part) => !part.startsWith('!')).map(compileGlob);
  const excluded = parts.filter((part) => part.startsWith('!')).map((part) => compileGlob(part.slice(1)));
  const matches = (host: string): boolean =>
    !excluded.some((glob) => glob.matches(host)) &&
    (included.length === 0 ||
      included.some((glob) => glob.matches(host) || glob.matches(withoutSuffix(host))));
  // A pattern may list a thousand names, and a wait asks about each host many times.
  const results = new Map<string, boolean>();
  return (host) => {
    const result = results.get(host) ?? matches(host);
    results.set(host, result);
    return result;
  };
}

function isWithinLimits(pattern: string): boolean {
  return (
    pattern.length <= MAX_PATTERN_LENGTH &&
    (pattern.match(/[*?[\\]/g)?.length ?? 0) <= MAX_SPECIAL_CHARACTERS &&
    globsOf(pattern).every(
      (glob) => glob.length <= MAX_GLOB_LENGTH && glob.split('*').length - 1 <= MAX_STARS_PER_GLOB,
    )
  );
}

export function isHostPattern(pattern: string): boolean {
  return isWithinLimits(pattern) && attempt(() => hostMatcher(pattern)) !== undefined;
}

/** The globs of a pattern that select none of the hosts, such as a misspelt name. Without hosts, the whole pattern. */
export function unmatchedGlobs(pattern: string, hosts: readonly string[]): string[] {
  if (hosts.length === 0) return [pattern];
  return globsOf(pattern).filter((glob) => !glob.startsWith('!') && !hosts.some(hostMatcher(glob)));
}

function globsOf(pattern: string): string[] {
  return pattern
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

/** The pattern that selects these hosts. A pattern can't contain a comma or begin with a space, so `?` stands for those. */
export function patternFor(hosts: readonly string[]): string {
  return [...new Set(hosts)].map((host) => host.replace(/[*?[\\!@]/g, '\\$&').replace(/[,\s]/g, '?')).join();
}

/** Returns a test for whether a pattern names a host without a glob. */
export function nameMatcher(pattern: string): (host: string) => boolean {
  const parts = new Set(globsOf(pattern));
  return (host) => parts.has(patternFor([host]));
}

/** The hosts that `*` or a result of {@link patternFor} selects. Other globs select none, so none has to be compiled. */
export function listedHosts(pattern: string, hosts: readonly string[]): readonly string[] {
  if (pattern === '*') return hosts;
  const listed = new Set(globsOf(pattern));
  const isListed = (name: string): boolean => listed.has(patternFor([name]));
  return hosts.filter((host) => isListed(host) || isListed(withoutSuffix(host)));
}

/**
 * Narrows the pattern of a wait, which selects `unwanted` and `others`, so that it selects only `others`. Undefined if
 * there are none, or if the pattern would be too long.
 *
 * Leaving hosts out is better than listing the others, because the result then stays right while hosts come and go. So
 * the others are listed only if that avoids a long pattern.
 */
export function withoutHosts(
  pattern: string,
  unwanted: readonly string[],
  others: readonly string[],
): string | undefined {
  if (others.length === 0) return undefined;
  const names = new Set(unwanted.map((host) => patternFor([host])));
  const isNeeded = (glob: string) => !names.has(glob) || others.some(hostMatcher(withoutSuffix(glob)));
  const narrow = (globs: readonly string[]): string[] => {
    const remaining = unwanted.filter(hostMatcher(withoutSuffixes(globs.join())));
    return [...globs, ...remaining.map((host) => `!${patternFor([host])}`)];
  };
  const excluding = narrow(globsOf(pattern).filter(isNeeded));
  const isLong = excluding.length > Math.max(MAX_READABLE_GLOBS, others.length);
  const result = (isLong ? narrow([patternFor(others)]) : excluding).join();
  return isWithinLimits(result) ? result : undefined;
}

/** Widens a pattern, so that a glob such as `web~2` selects all hosts that were given the name `web`. */
export function withoutSuffixes(pattern: string): string {
  return globsOf(pattern)
    .map((glob) => (glob.startsWith('!') ? glob : withoutSuffix(glob)))
    .join();
}
