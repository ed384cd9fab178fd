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

/** Whether a map or an ACL file is the same after an update as after a reload. In 2.9.0, lookups find other entries. */
export function updatesPatterns({ major, minor }: Version): boolean {
  return major !== 2 || minor !== 9;
}

/** Whether the master socket answers `reload` with its result. 2.6 reloads too, but closes the connection at once. */
export function answersReload({ major }: Version): boolean {
  return major >= 3;
}
