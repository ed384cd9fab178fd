// Decides which findings fail a command. docs/reference/exit-codes.md has the same table for users.

/** What a command may find out about its change, other than that it was applied; the most severe first. */
export const FINDINGS = [
  // A file or a hook that reads the change has failed, or is blocked or paused, or would be.
  'failed',
  // A template or a `for_each` leaves out a value of the change.
  'skipped',
  // Nothing reads a key of the change, but a template or resource that can't be loaded may be meant to.
  'unloadable',
  // A rollout is halted, so the next change of its files is blocked. Only a command that concerns all files counts this.
  'halted',
  // No list sync keeps a followed prefix current. Only a command that concerns all files counts this.
  'stale',
  // A list sync would undo the change.
  'undone',
  // A file has a check that couldn't run.
  'unchecked',
  // The change would overwrite an edit by hand.
  'edited',
  // A file is written, but its service is stopped, doesn't include it, or shows no proof that it has loaded it.
  'unconfirmed',
  // A server that the change has put into service isn't up, or its reload has left a backend without a server that passes
  // its health check. Only a strict wait awaits those checks.
  'unhealthy',
  // A service accepts the change, but has a warning that it didn't have before; DNS hasn't answered a template; an
  // invalid or shadowed certificate or revocation list is written; a check can't see the new file; a template has a
  // mistake or reads a converted value; or every account can read a new secret.
  'warned',
  // No file or hook reads a key of the change.
  'unread',
  // A deletion has found no key.
  'unmatched',
  // Any other warning. Only a command that concerns all files counts these.
  'warning',
] as const;
export type Finding = (typeof FINDINGS)[number];

/** Which of the flags `--check` and `--strict` the user has given. */
export interface Strictness {
  readonly check?: boolean;
  readonly strict?: boolean;
}

export function isFailure(finding: Finding, { check = false, strict = false }: Strictness): boolean {
  switch (finding) {
    case 'failed':
    case 'skipped':
    case 'unloadable':
      return true;
    case 'unchecked':
      return check || strict;
    case 'halted':
    case 'stale':
    case 'undone':
    case 'edited':
    case 'unconfirmed':
    case 'unhealthy':
    case 'warned':
    case 'unread':
    case 'unmatched':
    case 'warning':
      return strict;
  }
}

/** The findings that a warning of a file stands for if a change concerns that file. */
const CAVEATS = ['unconfirmed', 'unchecked', 'unhealthy', 'warned'] as const;
export type Caveat = (typeof CAVEATS)[number];

/** Undefined for a warning that doesn't put in doubt that the file's service runs with all of it. */
export function caveatOf(warning: { readonly caveat?: string | undefined }): Caveat | undefined {
  return CAVEATS.find((caveat) => caveat === warning.caveat);
}
