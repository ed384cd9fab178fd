/** The invariants of the renderer. A run counts how often each is checked, so that none is excused all the time. */
export const INVARIANTS = [
  'a file is whole and of one revision',
  'only a rollback takes a file back',
  'only declared files are written',
  'a file passes its check before it is written',
  'rejected content stays away',

  'one reload at a time',
  'only verified content is loaded',
  'only durable content is loaded',
  'a reload has a cause',
  'a group is reloaded in one revision',
  'a rollback is reloaded',
  "a service's result is true",
  'a change that crashes a service is rolled back',
  'a restart is completed',

  'an up-to-date file matches the keys',
  'an up-to-date file is loaded',
  'no second instance is overlooked',
  'a successful wait is true',
  'a verdict agrees with its problems',
  'a successful one-shot is true',
  'an unrelated file fails no wait',
  'an unrelated file delays no wait',
  'a health check lists or counts each file that is not up to date',

  'retries slow down',
  'a shutdown leaves nothing',

  'all that can be applied is',
  'an operator can get everything applied',
  'a one-shot succeeds without faults',
  'a change is applied',
  'a deleted item is applied',
  'a certificate and its key are loaded',
  'a main file and a file that it needs pass at the first try',
  'no file waits for an unrelated one',
  'a failure ends with its cause',
  'asking for the status changes nothing',
  'a scan restores a missing file',
  'a reload by somebody else causes none',
  'a restart changes nothing',
  'nothing happens while conf.d is empty',
  'what an empty conf.d has held up is applied',
  'a file follows its keys, also to an empty list',
  'a file whose keys are all lost is kept until the first key',
  'an edit that exchanges a list for an empty one is held until the old keys are gone',
  'nothing happens after a restore until it is accepted',
  'an accepted restore is applied',
  'a service starts after it has rejected a change',
  'staged files are removed',
] as const;

/** Those of hooks, which only the profile `hooks` has. */
export const HOOK_INVARIANTS = [
  'one run of a hook at a time',
  'a hook gets only puts that have happened',
  'a hook gets only deletions that have happened',
  'a put that changes nothing runs no hook',
  'previous and change are true',
  'previous is what the hook has got last',
  'a hook gets the changes of a key in order',
  'after_files gets only what the files have applied',
  'a hook keeps its position',
  'existing keys come after the missed changes, with their latest values',
  'a hook with on_start has got the keys that exist',
  'an up-to-date hook has got every change',
  'a successful wait means that the hook has run',
  'a hook is doubted only while none of its keys is left',
  'a hook gets a doubted deletion only after accept',
  'a hook recovers',
  "a hook's picture equals the keys",
] as const;

/** The documented limits that excuse a violation. A run counts how often each does. */
export type Limit =
  /** "Mounts that hang" in life-of-a-file.md. */
  | 'a wait gives a mount one second'
  /** "Files and reloads" in known-limits.md. */
  | 'a rejected pause can return at a restart'
  /** "Limits" in life-of-a-file.md. */
  | 'a doubt costs one reload'
  | 'a wait first loads an edit of conf.d'
  | 'an item that awaits its render may read any key'
  | 'a failed wait also names a deleted item'
  /** "Drift" in life-of-a-file.md, and "Rollbacks and rollouts" in known-limits.md. */
  | 'an edit that stays holds up another file'
  /** "Up to date" in guarantees.md, and "Files and reloads" in known-limits.md. */
  | "confetd can't see what is loaded";

export type Invariant = (typeof INVARIANTS)[number] | (typeof HOOK_INVARIANTS)[number];
