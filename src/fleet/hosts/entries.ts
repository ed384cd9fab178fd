// Turns a daemon's status into its one list of problems, warnings and pending changes.

import * as v from 'valibot';
import { caveatOf } from '../../grading/index.ts';
import type {
  Author,
  ChangedKey,
  HookStatus,
  RenderStatusResponse,
  ResourceStatus,
  Status,
} from '../../proto/generated/render.ts';
import { type EveryField, type ResourceCounters, stateName } from '../../proto/index.ts';
import { RevisionSchema, TimeSchema } from '../records/parse.ts';
import { limitJsonLength, StringsSchema, truncateMiddle, widenSubtrees } from './bounds.ts';
import { countedState, daemonProblem, PROBLEM_STATES, problemOf, type ReportedProblem } from './problem.ts';
import { abridgeReason, type CommonReason, ReasonSchema } from './reason.ts';
import { CountSchema } from './summary.ts';

const ChangeSummarySchema = v.object({
  key: v.string(),
  revision: RevisionSchema,
  deleted: v.boolean(),
  /** Absent if it isn't known. */
  author: v.optional(
    v.object({
      user: v.string(),
      certificate: v.string(),
      account: v.optional(v.string()),
      member: v.string(),
      isInternal: v.boolean(),
    } satisfies EveryField<Author>),
  ),
  /** Unix time in milliseconds by the clock of the member that proposed the change; 0 if it isn't known. */
  at: TimeSchema,
});
export type ChangeSummary = Readonly<v.InferOutput<typeof ChangeSummarySchema>>;

/** Only the message and the steps of the reason may quote a value, or the output of a command. */
export const EntrySchema = v.object({
  dest: v.string(),
  state: v.picklist(PROBLEM_STATES),
  reason: ReasonSchema,
  /** Set for what is no part of the host's state: a stale list, a halted rollout, a flag's certificate, or its member. */
  subject: v.optional(v.string()),
  scope: v.optional(v.string()),
  more: v.optional(CountSchema.wrapped),
  /** The name of a file's resource. This and the next three fields are set if the entry says why a file isn't up to date. */
  name: v.optional(v.string()),
  /** The revision that the file on disk was rendered from; 0 if there is none in this store's history. */
  revision: v.optional(RevisionSchema),
  /** The newest change of a key that wasn't applied to the file, if the host knows it. */
  cause: v.optional(ChangeSummarySchema),
  /** The paths under which the file's template may read keys. */
  subtrees: v.optional(StringsSchema),
  /** The name of the resource whose file a warning is about. */
  resource: v.optional(v.string()),
  /** Set if the entry says why a hook isn't up to date. If an optional hook has failed, `state` is only `warning`. */
  hookState: v.optional(v.picklist(['failed', 'blocked', 'paused', 'pending'])),
  /** The most recently written keys that the host skips. A directory ends with a slash. Only one entry has them. */
  skipped: v.optional(StringsSchema),
});
export type ListEntry = ReportedProblem & Readonly<Omit<v.InferOutput<typeof EntrySchema>, 'reason'>>;

/** An entry with the host that has it. */
export interface HostProblem extends ListEntry {
  /** '' if the daemon was asked directly, so that commands reach it without `--hosts`. */
  readonly host: string;
}

/** In characters of JSON. */
const MAX_SUBTREES_LENGTH = 300;
const MAX_SKIPPED_LENGTH = 5_000;

/** Lists all that a status says is wrong or pending, each once, and the most severe first. */
export function listEntries(status: RenderStatusResponse): readonly ListEntry[] {
  const { resources, hooks, changedRevision, skippedKeys } = status;
  const warning = (dest: string, reason: CommonReason): ListEntry => ({
    dest,
    state: 'warning',
    reason: abridgeReason(reason),
  });
  const entries = [
    ...daemonEntries(status),
    ...resources.flatMap((file) => fileEntry(file, changedRevision) ?? []),
    ...hooks.flatMap((hook) => hookEntry(hook) ?? []),
    ...resources.flatMap(
      ({ dest, name, status }) =>
        status?.warnings.map((one) => ({ ...warning(dest, one), resource: name })) ?? [],
    ),
    // A hook's warning without a severity is only about its last run.
    ...hooks.flatMap(
      ({ name, status }) => status?.warnings.flatMap((one) => (one.severity ? warning(name, one) : [])) ?? [],
    ),
  ];
  return withSkipped(entries, skippedKeys).toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** Among warnings, the doubts that a service has loaded its file come first. */
function rankOf(entry: ListEntry): number {
  return 2 * PROBLEM_STATES.indexOf(countedState(entry)) - Number(isUnconfirmed(entry.reason));
}

/** What is about no file or hook. The daemon's own list joins the errors of conf.d, which get an entry each here. */
function daemonEntries(status: RenderStatusResponse): readonly ListEntry[] {
  const { problems, resources, hooks, configErrors, sourceError } = status;
  const dests = new Set([...resources.map(({ dest }) => dest), ...hooks.map(({ name }) => name)]);
  const listed = problems.filter(({ subject }) => !dests.has(subject));
  const [invalid, lost] = ['ConfigInvalid', 'SourceLost'].map((code) =>
    listed.find(({ reason }) => reason?.code === code),
  );
  // The reporter says in `sourceError` why the renderer doesn't answer.
  const down = { code: 'RendererDown', summary: 'the renderer is not running', message: sourceError };
  const errors = [
    ...configErrors.map((message) => ({ ...invalid?.reason, code: 'ConfigInvalid', message })),
    ...(sourceError === '' ? [] : [lost?.reason ?? down]),
  ];
  return [
    ...errors.map((reason): ListEntry => ({ dest: '', state: 'failed', reason: abridgeReason(reason) })),
    ...listed.filter((one) => one !== invalid && one !== lost).map(daemonProblem),
  ];
}

/** A `for_each` that skips keys has no file to warn about, and so gets an entry of its own. */
function withSkipped(entries: readonly ListEntry[], keys: readonly string[]): readonly ListEntry[] {
  if (keys.length === 0) return entries;
  const skipped = limitJsonLength(MAX_SKIPPED_LENGTH, keys);
  const reason = { code: 'KeysSkipped', message: `keys are skipped, such as ${JSON.stringify(keys[0])}` };
  const first = entries.find((one) => one.reason.code === reason.code);
  return first === undefined
    ? [...entries, { dest: '', state: 'warning', reason: abridgeReason(reason), skipped }]
    : entries.map((one) => (one === first ? { ...one, skipped } : one));
}

/** Whether a warning says that a service is stopped, or may not have loaded its file. */
export function isUnconfirmed(warning: CommonReason): boolean {
  return caveatOf(warning) === 'unconfirmed';
}

/** Whether an entry says that a key, or a directory above it, is skipped. */
export function isSkipped({ skipped = [] }: ListEntry, key: string): boolean {
  return skipped.some((one) => (one.endsWith('/') ? key.startsWith(one) : key === one));
}

/** Whether a file was rendered from a revision that the store doesn't have, or may not have. */
export function isAheadOfStore({ status }: Pick<ResourceStatus, 'status'>): boolean {
  const code = status?.reason?.code;
  return code === 'SourceBehind' || code === 'SourceChanged';
}

/**
 * Fields that a report doesn't copy by name. It derives its state, revision and warnings from most of them, and leaves out
 * `retryAt`, because each retry would then rewrite the report.
 */
type NotCopied = 'status' | 'appliedRevision' | 'triesNewerChange' | 'isPauseIdle' | 'warnings' | 'retryAt';
/** Only the host's own status has these fields. */
type UnreportedOfFile =
  | keyof Omit<ResourceCounters, 'name' | 'dest'>
  | 'src'
  | 'wantedRevision'
  | 'check'
  | 'reload'
  | 'swappedAt'
  | 'succeededAt'
  | 'service'
  | 'lines'
  | 'sensitive'
  | 'running'
  | 'reloadDue'
  | 'certificateExpiresAt'
  | 'loaded';

function fileEntry(file: ResourceStatus, changedRevision: number): ListEntry | undefined {
  const { dest, name, status, subtrees, cause } = file;
  const state = stateName(status);
  if (state === 'up_to_date') return undefined;
  const change = state === 'pending' || status?.triesNewerChange ? undefined : cause?.keys[0];
  return {
    dest,
    name,
    state,
    // A file that only lacks its reload has the store's newest revision, which each report would raise again.
    revision: isAheadOfStore(file) ? 0 : Math.min(status?.appliedRevision ?? 0, changedRevision),
    reason: abridgeReason(status?.reason),
    cause: change && changeSummary(change),
    subtrees: widenSubtrees(MAX_SUBTREES_LENGTH, subtrees),
  } satisfies EveryField<ResourceStatus & Status, UnreportedOfFile | NotCopied>;
}

function hookEntry({ name, status }: HookStatus): ListEntry | undefined {
  const hookState = stateName(status);
  if (hookState === 'up_to_date') return undefined;
  const { state, reason } = problemOf(name, status);
  return { dest: name, state, reason: abridgeReason(reason), hookState };
}

/** Omits the message, because a user may be allowed to read the reports, but not the key. */
function changeSummary({ key, revision, deleted, changedBy, changedAt }: ChangedKey): ChangeSummary {
  return {
    key: truncateMiddle(key),
    revision,
    deleted,
    author: changedBy,
    at: changedAt,
  } satisfies EveryField<ChangedKey, 'changedBy' | 'changedAt' | 'message'>;
}
