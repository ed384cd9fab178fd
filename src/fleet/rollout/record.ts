import * as v from 'valibot';
import { RESERVED_DIRECTORY } from '../../lib/index.ts';
import type { Entry } from '../api.ts';
import {
  AuthorSchema,
  IgnoredRecord,
  parseLeased,
  parseRecord,
  RevisionSchema,
  TimeSchema,
} from '../records/parse.ts';

/** `rollouts/NAME` is the record of a rollout, and `rollouts/NAME/` its queue. */
export const ROLLOUTS_PREFIX = `${RESERVED_DIRECTORY}rollouts/`;

export function queuePrefix(rollout: string): string {
  return `${ROLLOUTS_PREFIX}${rollout}/`;
}

const TextsSchema = v.pipe(v.array(v.string()), v.readonly());
const DigestsSchema = v.object({ templates: TextsSchema, definitions: TextsSchema });
const ContentSchema = v.object({ revision: RevisionSchema, ...DigestsSchema.entries });
const TesterEntries = { host: v.string(), service: v.string() };

const FailureSchema = v.object({
  ...TesterEntries,
  reason: v.string(),
  /** The revision of the keys with which the host has failed. */
  revision: RevisionSchema,
  /** Ways to undo the keys that have failed, the smallest first. The blocked hosts suggest them. */
  undos: v.optional(
    v.pipe(v.array(v.object({ keys: TextsSchema, revision: RevisionSchema })), v.maxLength(2), v.readonly()),
  ),
  /** The files that have to recover. Empty if they are too many, so that all have to. */
  dests: TextsSchema,
  /** The files weren't rolled back, so they have to pass in a slot: matching the keys isn't enough. */
  isInPlace: v.boolean(),
  /** The service was stopped, so only a check has failed, and passing that is enough. */
  wasStopped: v.optional(v.boolean()),
  /** The host was reporting, so it is gone once it has no report. One with `--report=false` never has one. */
  hadReport: v.optional(v.boolean()),
});

const PhaseSchema = v.variant('state', [
  /**
   * - `testing`: no host has passed the change yet.
   * - `open`: an operator has let all hosts apply it at once.
   * - `aborted`: an operator has halted it.
   */
  v.object({ state: v.picklist(['testing', 'open', 'aborted']) }),
  /**
   * A host has passed it, or an operator has resumed. Nothing records the end, because a host that was down may still
   * need the change. `passed` has the templates and definitions of the first few kinds of host that have passed it.
   */
  v.object({ state: v.literal('running'), passed: v.pipe(v.array(DigestsSchema), v.readonly()) }),
  /** The change has failed on a host, and only that host may change its files. */
  v.object({ state: v.literal('halted'), failure: FailureSchema }),
]);

const RecordSchema = v.object({
  /** The ID of the cluster that the revisions belong to, in hexadecimal. */
  cluster: v.string(),
  /** The newest change that a host has begun. No host may apply older keys. */
  ...ContentSchema.entries,
  /** The templates and definitions that are new in it. */
  edits: TextsSchema,
  /** What was in place before it: on the host where it has failed, or else on the one that began it. */
  good: v.optional(ContentSchema),
  /** Templates and definitions that have failed, each with the one host that has to pass it. They outlast the halt. */
  rejected: v.pipe(v.array(v.object({ ...TesterEntries, digests: TextsSchema })), v.readonly()),
  phase: PhaseSchema,
  /** The service of an ephemeral host was stopped in its turn. A second such stop halts: the change may be the cause. */
  hasHostLeft: v.optional(v.boolean()),
  /** No host may change until an operator resumes, whatever becomes of the phase. */
  pause: v.optional(v.object({ author: AuthorSchema, at: TimeSchema })),
});

/** The state of a rollout. Every waiting host watches it, so it is written a few times per change, and not per host. */
export type RolloutRecord = Readonly<v.InferOutput<typeof RecordSchema>>;
export type Failure = Readonly<v.InferOutput<typeof FailureSchema>>;
export type Digests = Readonly<v.InferOutput<typeof DigestsSchema>>;
/** A service on a host. */
export type Tester = Pick<Failure, 'host' | 'service'>;

const AttemptSchema = v.object({
  ...ContentSchema.entries,
  observedRevision: RevisionSchema,
  edits: TextsSchema,
  previous: v.optional(ContentSchema),
  wasStopped: v.optional(v.boolean()),
  hadReport: v.optional(v.boolean()),
});

/** The change that a host has begun in its slot. `revision` is the rollout's; see `SlotRequest` for the others. */
export type Attempt = Readonly<v.InferOutput<typeof AttemptSchema>>;

const CandidateSchema = v.object({
  ...TesterEntries,
  canTest: v.boolean(),
  attempt: v.optional(AttemptSchema),
});

/** The value of an entry of the queue, and of its slot. */
export type Candidate = Readonly<v.InferOutput<typeof CandidateSchema>>;

/** The record of a rollout that has none. */
export function blankRecord(cluster: string): RolloutRecord {
  return {
    cluster,
    revision: 0,
    templates: [],
    definitions: [],
    edits: [],
    rejected: [],
    phase: { state: 'testing' },
  };
}

export function parseRollout(
  entry: Pick<Entry, 'key' | 'value' | 'modRevision'>,
): RolloutRecord | IgnoredRecord {
  const record = parseRecord(RecordSchema, entry);
  if (record instanceof IgnoredRecord) return record;
  const { good, phase } = record;
  const revision = Math.max(good?.revision ?? 0, phase.state === 'halted' ? phase.failure.revision : 0);
  return revision < entry.modRevision
    ? record
    : new IgnoredRecord(entry.key, `it names revision ${revision}, but was written at ${entry.modRevision}`);
}

/** Drops the revisions of a record that was copied from another cluster. A halt or a pause still applies. */
export function inCluster(record: RolloutRecord, cluster: string): RolloutRecord {
  if (record.cluster === cluster) return record;
  const { phase } = record;
  const own = { ...record, cluster, revision: 0, good: undefined };
  if (phase.state === 'halted')
    return { ...own, phase: { ...phase, failure: { ...phase.failure, revision: 0 } } };
  return phase.state === 'aborted' ? own : { ...own, phase: { state: 'testing' } };
}

export function parseCandidate(entry: Omit<Entry, 'createRevision'>): Candidate | IgnoredRecord {
  return parseLeased(CandidateSchema, entry);
}

/** Whether a host has only templates and definitions of `known`, so that what holds for those holds for it too. */
export function isCovered({ templates, definitions }: Digests, known: Digests): boolean {
  return isSubset(templates, known.templates) && isSubset(definitions, known.definitions);
}

export function isSubset(some: readonly string[], all: readonly string[]): boolean {
  return new Set(some).isSubsetOf(new Set(all));
}

export function isSameTester(one: Tester, other: Tester): boolean {
  return one.host === other.host && one.service === other.service;
}
