/** How a daemon, a one-shot run and a preview differ. Each entry point passes its policy to the parts that they share. */
export interface Policy {
  /** Whether checks, verify commands and reloads run. If not, as with `--sync-only`, reloads stay due. */
  readonly runsCommands: boolean;
  /**
   * Whether later reconciles follow, which retry failed files, repair edits, and wait for a rollout. Only then can work be
   * put off: a reload for its interval, and many files for a change of keys.
   */
  readonly isDaemon: boolean;
  /** Whether a change takes a slot in its rollout and reports its result. If not, it only respects a halt. */
  readonly joinsRollouts: boolean;
  /**
   * Whether an existing file without a record stays while the store has none of its keys. `forLists`: only if its
   * template has a list, because a script may well render single values from their defaults alone.
   */
  readonly distrustsEmptyStore: 'always' | 'forLists' | 'never';
  /**
   * Set in a one-shot run with the default state directory, which its script hasn't asked for. The run may have other
   * variables or files of keys than the last one, is the script's only way to retry, and may become part of an image.
   */
  readonly isStateImplicit?: boolean;
  /** Whether files are only evaluated: nothing is locked or created, and a paused file is rendered like any other. */
  readonly isDryRun: boolean;
  /** Set in a dry run that shows what a one-shot run would do, instead of a daemon. */
  readonly previewsOneShot?: boolean;
  /** Whether the log is the result of the run, as in confd: it shows how each file differs, and every problem is an error. */
  readonly logsLikeConfd: boolean;
}
