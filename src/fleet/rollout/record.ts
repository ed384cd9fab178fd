import { RESERVED_DIRECTORY } from '../../lib/index.js';

/** The state of a rollout, which all hosts share. */
export interface RolloutRecord {
  /** The revision of the newest change that is rolled out. A newer one replaces it. */
  readonly revision: number;
  /**
   * `halted`: a host refused the change, so the others keep their files. `paused`: an operator wants no host to begin.
   * `open`: no host has to wait for its turn with this revision.
   */
  readonly state: 'running' | 'halted' | 'paused' | 'open';
  /** Why it is halted. */
  readonly reason: string;
  /** The host that refused the change, and may try again; empty if an operator has halted the rollout. */
  readonly failed: string;
  /** The hosts that have their turn. A host whose turn key is gone has lost it. */
  readonly holders: readonly string[];
  /** Number of turns so far, which tells the record from earlier ones. */
  readonly turns: number;
}

export const ROLLOUTS_PREFIX = `${RESERVED_DIRECTORY}rollouts/`;
const TURNS = `${RESERVED_DIRECTORY}turns/`;

/** The key with the lease that limits the time of a host's turn. */
export function slotKey(rollout: string, host: string): string {
  return `${TURNS}${rollout}/${host}`;
}

export function parseRollout(text: string): RolloutRecord | undefined {
  try {
    const record = JSON.parse(text) as Partial<RolloutRecord>;
    const { revision, state, reason, failed = '', holders, turns = 0 } = record;
    if (typeof revision !== 'number' || typeof reason !== 'string' || !Array.isArray(holders))
      return undefined;
    if (state !== 'running' && state !== 'halted' && state !== 'paused' && state !== 'open') return undefined;
    return {
      revision,
      state,
      reason,
      failed: String(failed),
      holders: holders.map(String),
      turns: Number(turns),
    };
  } catch {
    return undefined;
  }
}

export interface Rollout extends RolloutRecord {
  readonly name: string;
}

/** Finds the rollouts in the values of the keys below the reserved directory, each with the hosts that change now. */
export function parseRollouts(values: ReadonlyMap<string, string>): readonly Rollout[] {
  return [...values].flatMap(([key, value]) => {
    const record = key.startsWith(ROLLOUTS_PREFIX) ? parseRollout(value) : undefined;
    if (record === undefined) return [];
    const name = key.slice(ROLLOUTS_PREFIX.length);
    return [{ name, ...record, holders: record.holders.filter((host) => values.has(slotKey(name, host))) }];
  });
}

/** What an operator can do with a rollout. */
export const ROLLOUT_ACTIONS = {
  pause: { state: 'paused', reason: '' },
  resume: { state: 'running', reason: '' },
  abort: { state: 'halted', reason: 'an operator has aborted it' },
  now: { state: 'open', reason: '' },
} as const satisfies Readonly<Record<string, Pick<RolloutRecord, 'state' | 'reason'>>>;

export type RolloutAction = keyof typeof ROLLOUT_ACTIONS;

/** The part of a store that changes of a rollout need; a RegisterStore has it. */
export interface RolloutStore {
  read(key: string): Promise<{ readonly value: Buffer | string; readonly modRevision: number } | undefined>;
  /** Returns false if the key has another `modRevision`; 0 means that it must not exist. */
  put(key: string, value: string, lease: bigint, modRevision: number): Promise<boolean>;
}

/** Resolves with the record afterwards; undefined if there is no such rollout. */
export function controlRollout(
  store: RolloutStore,
  name: string,
  order: RolloutAction,
): Promise<RolloutRecord | undefined> {
  return updateRollout(
    store,
    name,
    (record) => record && { ...record, failed: '', ...ROLLOUT_ACTIONS[order] },
  );
}

const NO_LEASE = 0n;
const MAX_ATTEMPTS = 20;

/**
 * Changes a rollout. `change` returns the new record, or undefined to leave it as it is; it is called again if another
 * host was faster. Resolves with the record that is in the store afterwards.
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
  throw new Error(`${key} changes all the time`);
}
