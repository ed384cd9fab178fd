import * as v from 'valibot';
import type { Exit } from '../../../lib/subprocess/index.js';
import type { ServiceStep } from '../../service/index.js';
import { type Fields, flag, list, number, object, text, word } from './json.js';

const exit: v.GenericSchema<unknown, Exit> = v.variant('type', [
  v.object({ type: v.literal('exited'), code: number }),
  v.object({ type: v.literal('killed'), signal: text }),
  v.object({ type: v.literal('timedOut'), timeoutMs: number }),
  v.object({ type: v.literal('cancelled') }),
  v.object({ type: v.picklist(['notFound', 'notExecutable', 'tooLarge']), program: text }),
  v.object({ type: v.literal('notStarted'), program: text, error: text }),
]);

/** The result of a command's last run, or of a service's last reload. */
const COMMAND = {
  /** Unix milliseconds. */
  at: number,
  ok: flag,
  /** How a command ended; undefined for a service, of which `detail` says what it did. */
  exit: v.fallback(v.optional(exit), undefined),
  detail: text,
  /** Set if its failure was ignored: the program that isn't installed, or '' if it failed in another way. */
  skipped: object({ program: text }),
  /** The last lines of its output, if it failed. */
  output: text,
  durationMs: number,
  /** The command in a few words. */
  command: text,
  /** The revision of the files that it was run for; 0 if it isn't known. */
  revision: number,
};
export type CommandRecord = Fields<typeof COMMAND>;

const SERVICE_OUTCOME = {
  status: word('unverified', 'active', 'rejected', 'stopped'),
  reason: text,
  output: text,
  steps: list<ServiceStep>(
    object({
      type: word('reload', 'update', 'start', 'proof', 'probe', 'health'),
      ok: flag,
      text,
      durationMs: number,
    }),
  ),
};
export type ServiceOutcome = Fields<typeof SERVICE_OUTCOME>;

/** What a service did with the last change of a file. */
const SERVICE = {
  ...SERVICE_OUTCOME,
  /** Name of the service. */
  name: text,
  /** Unix milliseconds. */
  at: number,
  /** The revision of the file; 0 if it isn't known. */
  revision: number,
  /** What it did with the previous files after it had refused the new ones; undefined if it wasn't told of either. */
  restored: object(SERVICE_OUTCOME),
};
export type SrvRecord = Fields<typeof SERVICE>;

/** Contents of a file that a service has refused. */
const REFUSAL = {
  /** Digest of the contents and of the resource. */
  digest: text,
  /** Unix milliseconds of the last attempt, and the number of attempts. */
  at: number,
  times: number,
  /** Other files were refused with it, so that one of them may be the reason. */
  isShared: flag,
};
export type Refusal = Fields<typeof REFUSAL>;

/** What a file was made from. `@revision` and `datetime` keep these values until a dependency changes. */
const STAMP = {
  revision: number,
  nowMs: number,
  /** Digest of the text, in hexadecimal. */
  sha256: text,
};
export type Stamp = Fields<typeof STAMP>;

const attributes = object({ mode: number, uid: number, gid: number });

/** A swap that has begun but isn't known to be verified and reloaded. Recorded before the rename. */
const SWAP = {
  ...STAMP,
  origin: text,
  /** The new text was rendered from at least one key. */
  madeFromKeys: flag,
  /**
   * The previous file: its attributes if its content was saved next to the state, `none` if there was no file,
   * otherwise undefined.
   */
  former: v.fallback(v.union([v.literal('none'), attributes]), () => undefined),
  /** The value of `reload` before the swap. */
  reloadBefore: word('none', 'pending'),
};
export type BegunSwap = Fields<typeof SWAP>;

const STATE = {
  /** Unix milliseconds. */
  savedAtMs: number,
  /** The store that the revisions belong to; '' before the first swap, and after `accept`. */
  origin: text,
  /** An operator has allowed the source to replace the file, even if it has no keys for it. */
  accepted: flag,
  /**
   * The store has lost the revision that the file was made from, because a backup was restored or data was lost. Its
   * revisions will exceed that one again, so this flag holds the file until an operator accepts the source.
   */
  lostRevision: flag,
  /**
   * A new version of the template or resource has lost keys that the previous one read, probably because of a typing
   * error, or the store had none for an unknown file. Holds the file until it finds them or an operator accepts that.
   */
  lostKeys: flag,
  /** The text of `applied` was rendered from at least one key. */
  madeFromKeys: flag,
  /** Where the resource looked for the keys of `applied`; '' if that isn't known. */
  scope: text,
  /** The entries of `keys` that the template read for `applied`. */
  read: list(text),
  /** Those that had keys at the last render that wasn't held; none if the template found no key. */
  populated: list(text),
  applied: object(STAMP),
  /** The mode and owner that the resource requested when the file was written. */
  asked: text,
  /** There was no file before the first swap, so it may be removed together with its item. */
  made: flag,
  /** The `for_each` item that the file was made for. */
  item: object({ of: text, key: text, name: text }),
  swap: object(SWAP),
  /** A missing value counts as pending. */
  reload: word('pending', 'none'),
  /** Set if confetd stopped while the pending reload ran: the command, and how often in a row. */
  cutOff: object({ command: text, times: number }),
  /** Confetd has stopped the service for a restart, and may have ended before it started it again. */
  isRestarting: flag,
  check: object(COMMAND),
  verify: object(COMMAND),
  lastReload: object(COMMAND),
  service: object(SERVICE),
  /** Contents that the service has refused, so that they aren't tried again. */
  refused: object(REFUSAL),
};

const StateSchema = v.object(STATE);

/**
 * What is known about a destination across restarts. After a crash between any two steps of a swap, the next start
 * runs at most one reload too many, and never one too few.
 */
export type DestinationState = { readonly version: 1; readonly dest: string } & {
  -readonly [Name in keyof typeof STATE]: Fields<typeof STATE>[Name];
};

export function newState(dest: string): DestinationState {
  return fromJson(dest, { reload: 'none' });
}

export function fromJson(dest: string, json: Readonly<Record<string, unknown>>): DestinationState {
  return { version: 1, dest, ...v.parse(StateSchema, json) };
}
