// The names under which a host sums up its answer to a wait, and under which a command reports what it finds out by
// itself. docs/reference/waits.md explains them to users.

/** The most severe first. */
export const FINDINGS = [
  // A file or a hook that reads the change has failed, or is blocked or paused, or would be.
  'failed',
  // A template or a `for_each` leaves out a value of the change.
  'skipped',
  // Nothing reads a key of the change, but a template or resource that can't be loaded may be meant to.
  'unloadable',
  // The change has removed the last server of an upstream or a backend that is in use.
  'emptied',
  // Only files that their services don't include read the change, on all hosts that count.
  'excluded',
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
  // A server that the change has put into service isn't up, which only a strict wait awaits; or health checks have yet
  // to judge a backend that the change has put at risk.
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

/** All other findings are warnings. */
export const FAILURES: readonly Finding[] = ['failed', 'skipped', 'unloadable', 'emptied', 'excluded'];

/** The findings about whether a service runs with all of a file. A warning carries one in its field `caveat`. */
const CAVEATS: readonly Finding[] = ['unconfirmed', 'unchecked', 'unhealthy', 'warned'];

export function caveatOf(warning: { readonly caveat?: string | undefined }): Finding | undefined {
  return CAVEATS.find((caveat) => caveat === warning.caveat);
}
