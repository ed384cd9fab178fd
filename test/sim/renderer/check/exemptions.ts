/** The documented limits of confetd that excuse a violation. */
type Limit =
  // "Mounts that hang" in life-of-a-file.md.
  | 'a wait gives a mount one second'
  // "Drift" in life-of-a-file.md, and "Files and reloads" in known-limits.md.
  | 'an edit that stays holds up another file'
  // "Limits" in life-of-a-file.md.
  | 'a doubt costs one reload'
  | 'a crash delays a good change'
  | 'a stop during a change passes for a crash'
  | 'three quick restarts pass for a crash loop'
  | 'a file stays unverified until its own next reload'
  | 'a wait first loads an edit of conf.d'
  | 'an item that awaits its render may read any key'
  | 'a failed wait also names a deleted item'
  | 'the file of a deleted item may stay'
  // "Up to date" in guarantees.md, known-limits.md, and the comments in `Pauses` and of `DriftTracker`.
  | "confetd can't see what is loaded"
  | 'a rejected pause can return at a restart'
  | 'an edit that is undone within a check is not seen'
  | 'without a state directory, earlier runs are unknown'
  // The comment of `responseOf` in src/render/status/wait-response.ts.
  | 'a reload_cmd succeeds whatever becomes of the file'
  | "a wait doesn't cover a later removal"
  // "What counts as success" in waits.md.
  | 'a render reads only the keys up to its error'
  | "a one-shot doesn't fail for a stopped or unverified service without --strict"
  // "Reasons" and "Warnings" in states.md.
  | 'a problem needs an operator'
  | 'a true warning says that the file may not be loaded'
  | "a service that can't be looked up is unverified"
  // "Checks before the write" in waits.md.
  | 'a file that fails without the change refuses no wait'
  // "Retries" in reloads.md.
  | 'a timeout says nothing about the content'
  // "Keys that may have been lost" and "Gaps" in conf.d.md.
  | 'a blocked hook may miss changes'
  | "a snapshot doesn't show a key's past";

/** The cases in which more than one answer or action is right, or in which the model doesn't know which one is. */
type Ambiguity =
  | 'an edit of conf.d is taking effect'
  | 'the file was edited meanwhile'
  | 'the service has changed meanwhile'
  | 'a wait needs the source of the keys'
  | 'a wait that times out may not have looked'
  | 'a service that is down has no removed file'
  | 'not all items are known yet'
  | 'a snapshot has merged the revision with others'
  | "the file hadn't been applied before the wait"
  | 'a file operation has failed'
  | "a query of the disk can't be cancelled"
  | 'confetd was stopped meanwhile'
  | 'a crash comes at the end of the monitoring'
  | 'a restart, a failure or an operator may cause a reload'
  | 'an edit by hand may have been loaded'
  | 'the group has an edit or a new file'
  | 'a pause holds up the reload'
  | 'nothing shows that the content is at fault'
  | 'an earlier result or another file reports the second instance'
  | 'a retry or a resync may run meanwhile'
  | 'a file that was behind may catch up with any change'
  | 'a key was deleted before the hook read it'
  | 'an operator has skipped a change';

/** Whatever excuses a violation. The summary says how often each exemption has. */
export type Exemption = Limit | Ambiguity;

/** Whether each exemption applies to a check. The first one that does is counted. */
export type Exemptions = Partial<Record<Exemption, boolean>>;
