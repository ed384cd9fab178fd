// Which changes an error of the configuration concerns, beyond those whose keys the files that it holds back have read.

import type { PossibleReads } from '../../proto/generated/render.ts';
import type { ConfigError, IntendedReader, KeyFeed } from '../desired/index.ts';
import { isHookKey } from '../hooks/index.ts';
import type { RevisionReport, WaitRequest } from './waits.ts';

interface Wait extends WaitRequest, Pick<RevisionReport, 'change'> {
  readonly feed: Pick<KeyFeed, 'covers'>;
}

/** Whether an error is a problem of the change, whatever else reads that. */
export function concernsWait(error: ConfigError, wait: Wait): boolean {
  return readersOf(error, wait).some(
    (reader) => reader.isCertain && (readsChange(reader, wait) ?? reader.mayHaveFile === true),
  );
}

/** Returns the unread keys that may be meant for what the errors keep from being loaded. */
export function possibleReadsOf(
  errors: readonly ConfigError[],
  { unread, unreadKeys }: Pick<RevisionReport, 'unread' | 'unreadKeys'>,
  wait: Wait,
): PossibleReads | undefined {
  const { change, revision, since = revision } = wait;
  const readers = errors.flatMap((error) => readersOf(error, wait));
  if (change.isListed) {
    const keys = unreadKeys.filter((name) => readers.some((reader) => isHookKey(reader, name)));
    return keys.length === 0 ? undefined : { keys };
  }
  const mayRead = (reader: IntendedReader): boolean => readsChange(reader, wait) ?? since <= revision;
  return unread && readers.some(mayRead) ? { keys: [] } : undefined;
}

function readersOf({ readers, subtrees, templates }: ConfigError, wait: Wait): readonly IntendedReader[] {
  // Where a template's error is certain to matter, the file's `FileReads` say so.
  const all: readonly IntendedReader[] = readers ?? [
    { subtrees, isHook: false, isCertain: templates === undefined },
  ];
  return all.filter(({ isHook, isOptional }) => !isOptional && !(isHook && wait.skipsHooks));
}

/** Undefined if that is unknown, because the caller has named no keys, and nothing follows those of the reader. */
function readsChange(reader: IntendedReader, { change, feed }: Wait): boolean | undefined {
  const { names, isListed, hasKeyIn } = change;
  const hasKey =
    reader.patterns === undefined || names === undefined
      ? reader.subtrees.some(hasKeyIn)
      : [...names].some((name) => isHookKey(reader, name));
  return hasKey || isListed || feed.covers(reader.subtrees) ? hasKey : undefined;
}
