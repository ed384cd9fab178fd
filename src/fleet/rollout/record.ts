import * as v from 'valibot';
import { RESERVED_DIRECTORY } from '../../lib/index.js';

const CoercedString = v.pipe(v.unknown(), v.transform(String));

// Records are written by other hosts, so they are untrusted.
const RolloutRecordSchema = v.object({
  /** The revision of the change that is being rolled out. A newer change supersedes it. */
  revision: v.number(),
  /**
   * - `halted`: the change failed on a host, so the others keep their files.
   * - `paused`: an operator has stopped hosts from starting the change.
   * - `open`: hosts need no slot for this revision.
   */
  state: v.picklist(['running', 'halted', 'paused', 'open']),
  /** Why the rollout is halted. */
  reason: v.string(),
  /** The host on which the change failed, which may retry it; empty if an operator has halted the rollout. */
  failed: v.optional(CoercedString, ''),
  /** The hosts that hold a slot. A host whose slot key has expired no longer counts. */
  slotHolders: v.pipe(v.array(CoercedString), v.readonly()),
  /** Number of slots granted so far, which distinguishes this record from earlier ones that are otherwise equal. */
  slotsGranted: v.optional(v.pipe(v.unknown(), v.transform(Number)), 0),
});
/**
 * The state of a rollout, which all hosts share under `rollouts/NAME`. A host applies the change only while it holds
 * one of the rollout's slots, which act as a distributed semaphore.
 */
export type RolloutRecord = Readonly<v.InferOutput<typeof RolloutRecordSchema>>;

export const ROLLOUTS_PREFIX = `${RESERVED_DIRECTORY}rollouts/`;
const SLOTS_PREFIX = `${RESERVED_DIRECTORY}slots/`;

/** The key that exists while a host holds a slot. Its lease limits how long that can be. */
export function slotKey(rollout: string, host: string): string {
  return `${SLOTS_PREFIX}${rollout}/${host}`;
}

/** Returns undefined if the text isn't a valid record. */
export function parseRollout(text: string): RolloutRecord | undefined {
  try {
    return v.parse(RolloutRecordSchema, JSON.parse(text), { abortEarly: true });
  } catch {
    return undefined;
  }
}

export interface Rollout extends RolloutRecord {
  readonly name: string;
}

/**
 * Parses the rollouts from the keys and values under `/_confetd/`. Hosts whose slots have expired are
 * omitted.
 */
export function parseRollouts(values: ReadonlyMap<string, string>): readonly Rollout[] {
  return [...values].flatMap(([key, value]) => {
    const record = key.startsWith(ROLLOUTS_PREFIX) ? parseRollout(value) : undefined;
    if (record === undefined) return [];
    const name = key.slice(ROLLOUTS_PREFIX.length);
    return [
      { name, ...record, slotHolders: record.slotHolders.filter((host) => values.has(slotKey(name, host))) },
    ];
  });
}

/** The actions of an operator, and how each changes the record. */
const ROLLOUT_ACTIONS = {
  pause: { state: 'paused', reason: '' },
  resume: { state: 'running', reason: '' },
  abort: { state: 'halted', reason: 'an operator has aborted it' },
  now: { state: 'open', reason: '' },
} as const satisfies Readonly<Record<string, Pick<RolloutRecord, 'state' | 'reason'>>>;

export type RolloutAction = keyof typeof ROLLOUT_ACTIONS;

/** The subset of `RegistrationStore` that is needed to update a rollout. */
export interface RolloutStore {
  read(key: string): Promise<{ readonly value: Buffer | string; readonly modRevision: number } | undefined>;
  /** Returns false if the key has another `modRevision`; 0 means that it must not exist. */
  put(key: string, value: string, lease: bigint, modRevision: number): Promise<boolean>;
}

/** Applies an operator's action. Resolves with the new record, or undefined if there is no such rollout. */
export function controlRollout(
  store: RolloutStore,
  name: string,
  action: RolloutAction,
): Promise<RolloutRecord | undefined> {
  return updateRollout(
    store,
    name,
    (record) => record && { ...record, failed: '', ...ROLLOUT_ACTIONS[action] },
  );
}

const NO_LEASE = 0n;
const MAX_ATTEMPTS = 20;

/**
 * Updates a rollout by compare-and-swap. `change` returns the new record, or undefined to leave it unchanged; it is
 * called again after a concurrent write. Resolves with the resulting record, and rejects after MAX_ATTEMPTS conflicts.
 */
export async function updateRollout(
  store: RolloutStore,
  name: string,
  change: (record: RolloutRecord | undefined) => RolloutRecord | undefined,
): Promise<RolloutRecord | undefined> {
  const key = ROLLOUTS_PREFIX + name;
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const stored = await store.read(key);
    const record = stored && parseRollout(String(stored.value));
    const next = change(record);
    if (next === undefined) return record;
    if (await store.put(key, JSON.stringify(next), NO_LEASE, stored?.modRevision ?? 0)) return next;
  }
  throw new Error(`${key} keeps being changed concurrently`);
}
