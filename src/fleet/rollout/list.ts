import type { RolloutStop } from '../../render/index.ts';
import type { Entry } from '../api.ts';
import { IgnoredRecord } from '../records/parse.ts';
import {
  blankRecord,
  type Failure,
  parseCandidate,
  parseRollout,
  ROLLOUTS_PREFIX,
  type RolloutRecord,
} from './record.ts';

export interface Rollout {
  readonly name: string;
  readonly record: RolloutRecord;
  /** The mod revision of the record's key, for a compare-and-swap; 0 if there is none. */
  readonly modRevision: number;
  /** The hosts that hold a slot, and those that wait for one, the next one first. */
  readonly changing: readonly string[];
  readonly waiting: readonly string[];
}

export interface RolloutList {
  readonly rollouts: readonly Rollout[];
  readonly ignored: readonly IgnoredRecord[];
}

/** Lists the rollouts, given the keys of `rollouts/`. Other keys are skipped. A record that is ignored counts as blank. */
export function listRollouts(entries: Iterable<Omit<Entry, 'createRevision'>>): RolloutList {
  const ignored: IgnoredRecord[] = [];
  const rollouts = new Map<
    string,
    { record: RolloutRecord; modRevision: number } & Record<'changing' | 'waiting', string[]>
  >();
  const own = [...entries].filter(({ key }) => key.startsWith(ROLLOUTS_PREFIX));
  for (const entry of own.sort((a, b) => (a.key < b.key ? -1 : 1))) {
    const [name = '', part] = entry.key.slice(ROLLOUTS_PREFIX.length).split('/');
    const rollout = rollouts.get(name) ?? {
      record: blankRecord(''),
      modRevision: 0,
      changing: [],
      waiting: [],
    };
    const parsed = part === undefined ? parseRollout(entry) : parseCandidate(entry);
    if (part === undefined) rollout.modRevision = entry.modRevision;
    if (parsed instanceof IgnoredRecord) ignored.push(parsed);
    else if ('phase' in parsed) rollout.record = parsed;
    else rollout[part === 'slots' ? 'changing' : 'waiting'].push(parsed.host);
    if (part === undefined || !(parsed instanceof IgnoredRecord)) rollouts.set(name, rollout);
  }
  return {
    // The keys of a queue are in reverse order.
    rollouts: [...rollouts].map(([name, rollout]) => ({
      name,
      ...rollout,
      waiting: rollout.waiting.reverse(),
    })),
    ignored,
  };
}

/** The state of a rollout as operators see it. */
export function rolloutState({
  phase: { state },
  pause,
}: RolloutRecord): 'running' | 'open' | 'paused' | 'halted' {
  if (state === 'halted' || state === 'aborted') return 'halted';
  if (pause !== undefined) return 'paused';
  return state === 'open' ? 'open' : 'running';
}

/** Where and why a rollout is halted. `host` is '' if an operator has done that. */
export type Halt = Pick<Failure, 'host' | 'reason' | 'undos' | 'hadReport'>;

/** Undefined if the rollout isn't halted. */
export function haltOf({ phase }: RolloutRecord): Halt | undefined {
  if (phase.state === 'aborted') return { host: '', reason: 'an operator has aborted it' };
  return phase.state === 'halted' ? phase.failure : undefined;
}

/** `isHostGone`: the host at which the rollout is halted has left, or was forgotten. */
export function haltReason(
  rollout: string,
  { host, undos }: Pick<Halt, 'host' | 'undos'>,
  isHostGone: boolean,
): RolloutStop {
  return {
    code: 'RolloutHalted',
    rollout,
    host,
    detail: '',
    ...(undos && { undos }),
    ...(isHostGone && { isHostGone }),
  };
}
