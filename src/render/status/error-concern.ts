// Which changes an error of the configuration concerns, beyond those whose keys the files that it holds back have read.

import type { Subtree } from '../../backends/index.ts';
import type { PossibleReads } from '../../proto/generated/render.ts';
import type { AwaitedChange, ConfigError, IntendedReader } from '../desired/index.ts';
import { isHookKey } from '../hooks/index.ts';
import type { RevisionReport, WaitRequest } from './waits.ts';

export class ErrorConcern {
  readonly #change: AwaitedChange;
  readonly #request: WaitRequest;
  readonly #isFollowed: (subtrees: readonly Subtree[]) => boolean;

  /** `isFollowed`: whether the renderer gets the changes of all keys in the subtrees. */
  constructor(
    change: AwaitedChange,
    request: WaitRequest,
    isFollowed: (subtrees: readonly Subtree[]) => boolean,
  ) {
    this.#change = change;
    this.#request = request;
    this.#isFollowed = isFollowed;
  }

  /** Whether the error is a problem of the change, whatever else reads that. */
  concerns(error: ConfigError): boolean {
    return this.#readersOf(error).some(
      (reader) => reader.isCertain && (this.#readsChange(reader) ?? reader.mayHaveFile === true),
    );
  }

  /** Returns the unread keys that may be meant for what the errors keep from being loaded. */
  possibleReads(
    errors: readonly ConfigError[],
    { unread, unreadKeys }: Pick<RevisionReport, 'unread' | 'unreadKeys'>,
  ): PossibleReads | undefined {
    const readers = errors.flatMap((error) => this.#readersOf(error));
    if (this.#change.isListed) {
      const keys = unreadKeys.filter((name) => readers.some((reader) => isHookKey(reader, name)));
      return keys.length === 0 ? undefined : { keys };
    }
    const { revision, since = revision } = this.#request;
    const mayRead = (reader: IntendedReader): boolean => this.#readsChange(reader) ?? since <= revision;
    return unread && readers.some(mayRead) ? { keys: [] } : undefined;
  }

  #readersOf({ readers, subtrees, templates }: ConfigError): readonly IntendedReader[] {
    // Where a template's error is certain to matter, the file's `FileReads` say so.
    const all: readonly IntendedReader[] = readers ?? [
      { subtrees, isHook: false, isCertain: templates === undefined },
    ];
    return all.filter(({ isHook, isOptional }) => !isOptional && !(isHook && this.#request.skipsHooks));
  }

  /** Undefined if that is unknown, because the caller has named no keys, and nothing follows those of the reader. */
  #readsChange(reader: IntendedReader): boolean | undefined {
    const { names, isListed, hasKeyIn } = this.#change;
    const hasKey =
      reader.patterns === undefined || names === undefined
        ? reader.subtrees.some(hasKeyIn)
        : [...names].some((name) => isHookKey(reader, name));
    return hasKey || isListed || this.#isFollowed(reader.subtrees) ? hasKey : undefined;
  }
}
