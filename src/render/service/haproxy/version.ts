/** The version of a running HAProxy. One that isn't known, such as a development version, is 0.0.0. */
export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

/** Parses text that begins with a version, such as `3.0.11-1+deb13u4`. */
export function parseVersion(text: string): Version {
  const [major = 0, minor = 0, patch = 0] = /^(\d+)\.(\d+)\.(\d+)/.exec(text)?.slice(1).map(Number) ?? [];
  return { major, minor, patch };
}

/**
 * The algorithm of a backend without `balance`, which the runtime API doesn't show. Undefined where it may differ from
 * that of the tested branches.
 */
export function defaultBalance({ major, minor }: Version): string | undefined {
  if (major === 2 || (major === 3 && minor <= 2)) return 'roundrobin';
  return major === 3 && minor === 4 ? 'random' : undefined;
}

/** Whether the master socket answers `reload` with its result. 2.6 reloads too, but closes the connection at once. */
export function answersReload({ major }: Version): boolean {
  return major >= 3;
}

/**
 * Whether this version tells a server's connections apart by their address. In the others, a connection that is busy
 * while the address changes returns to the pool, and takes requests to the previous address for as long as they keep
 * coming. Versions that may have got the fix later aren't listed.
 */
export function poolsByAddress({ major, minor, patch }: Version): boolean {
  return major > 3 || (major === 3 && (minor >= 2 || (minor === 0 && patch >= 11)));
}

/**
 * Whether `balance random` gives each added server its share of the requests. Before 3.0, added servers displace each
 * other, and some get none (seen in 2.6.12; HAProxy issue 3413).
 */
export function balancesAddedServersAtRandom({ major }: Version): boolean {
  return major >= 3;
}
