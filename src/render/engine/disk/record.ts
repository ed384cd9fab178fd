import * as v from 'valibot';
import type { Exit } from '../../../lib/subprocess/index.js';
import type { ServiceStep } from '../../service/index.js';
import type { Reason } from '../core/reasons.js';
import { type Fields, flag, list, number, object, text, word } from './json.js';

const exit: v.GenericSchema<unknown, Exit> = v.variant('type', [
  v.object({ type: v.literal('exited'), code: number }),
  v.object({ type: v.literal('killed'), signal: text }),
  v.object({ type: v.literal('timedOut'), timeoutMs: number }),
  v.object({ type: v.literal('cancelled') }),
  v.object({ type: v.picklist(['notFound', 'notExecutable', 'tooLarge']), program: text }),
  v.object({ type: v.literal('notStarted'), program: text, error: text }),
]);

/** The reasons that still apply after a restart. Any other is read as undefined. */
const reason: v.GenericSchema<unknown, Reason | undefined> = v.fallback(
  v.optional(
    v.variant('code', [
      v.object({ code: v.literal('ReloadFailed'), exit, output: text, rolledBack: flag }),
      v.object({ code: v.literal('ReloadInterrupted'), isRepeated: flag }),
      v.object({ code: v.literal('ServiceFailed'), service: text, detail: text, output: text }),
      v.object({
        code: v.literal('ServiceRejected'),
        service: text,
        detail: text,
        output: text,
        rolledBack: flag,
      }),
    ]),
  ),
  undefined,
);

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
  durationMs: number,
  /** The command in a few words. */
  command: text,
  /** The revision of the files that it was run for; 0 if it isn't known. */
  revision: number,
};
export type CommandRecord = Fields<typeof COMMAND>;

const SERVICE_OUTCOME = {
  status: word('unverified', 'active', 'rejected', 'stopped', 'notInForce'),
  reason: text,
  output: text,
  steps: list<ServiceStep>(
    object({
      type: word('reload', 'update', 'start', 'proof', 'compare', 'probe', 'health'),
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
  name: text,
  /** Unix milliseconds. */
  at: number,
  /** The revision of the file; 0 if it isn't known. */
  revision: number,
  /** What it did with the previous files after a rollback; undefined if there was none. */
  restored: object(SERVICE_OUTCOME),
};
export type ServiceRecord = Fields<typeof SERVICE>;

/** A version of a file, and what it was made from. */
export const VERSION = {
  /** Digest of the content, in hexadecimal; '' if the file was removed. */
  sha256: text,
  /** `@revision` and `datetime` keep these values until a dependency changes. */
  revision: number,
  nowMs: number,
  /** The store that the revision belongs to; '' once an operator has accepted another one. */
  origin: text,
  /** The template found at least one key. */
  madeFromKeys: flag,
  /** See `keyCountOf`. */
  keyCount: number,
  /** Where the resource looked for keys, and the entries of its `keys` that the template read. */
  scope: text,
  read: list(text),
  /** The mode and owner that the resource asked for. */
  attributes: text,
};
export type Version = Fields<typeof VERSION>;

/** The file is in place, but its service has yet to load it. */
const DUE_RELOAD = {
  /** Activations in a row that have begun but not ended, and the service or command that they were for. */
  interruptions: number,
  reloader: text,
  /** confetd has stopped the service for a restart, and may have ended before it started it again. */
  isRestarting: flag,
  /** Why the last attempt has failed. */
  failure: reason,
};
export type DueReload = Fields<typeof DUE_RELOAD>;
export const DUE: DueReload = { interruptions: 0, reloader: '', isRestarting: false, failure: undefined };

/** The `for_each` item that a file was made for. */
export const item = object({ of: text, key: text, name: text });

const RECORD = {
  /** The last version that was applied. The file differs from it if somebody else has written it since. */
  applied: object(VERSION),
  dueReload: object(DUE_RELOAD),
  /** The file is in place, but its service doesn't run with it: see `NotInForce` in service/. */
  notInForce: object({
    cause: word('comparison', 'settings'),
    reason: text,
    role: text,
    process: text,
    settings: text,
    content: text,
  }),
  /** A change that the service has rejected: its digest, the time in Unix milliseconds, and the rejections in a row. */
  rejection: object({ digest: text, at: number, count: number, reason }),
  item,
  /** There was no file before the first swap, so it may be removed together with its item. */
  made: flag,

  /** An operator has allowed the source to replace the file, even if it has no keys for it. */
  accepted: flag,
  /**
   * The store has lost the revision that the file was made from, because a backup was restored or data was lost. Its
   * revisions will exceed that one again, so this blocks the file until an operator accepts the source.
   */
  lostRevision: flag,
  /**
   * A new version of the template or resource has lost keys that the previous one read, probably because of a typing
   * error, or the store had none for an unknown file. Blocks the file until it finds them or an operator accepts that.
   */
  lostKeys: flag,
  /** The entries of `keys` that had keys at the last render that wasn't blocked; none if it found no key. */
  populated: list(text),

  check: object(COMMAND),
  verify: object(COMMAND),
  reload: object(COMMAND),
  service: object(SERVICE),
};

/** What is known about a destination across restarts. */
export type FileRecord = Fields<typeof RECORD>;
const RecordSchema = v.object(RECORD);

export function parseRecord(json: Readonly<Record<string, unknown>>): FileRecord {
  return v.parse(RecordSchema, json);
}

export const EMPTY_RECORD = parseRecord({});
