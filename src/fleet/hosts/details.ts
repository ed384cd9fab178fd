import * as v from 'valibot';
import { caveatOf, fails } from '../../grading/index.ts';
import { withoutVolatile } from '../../lib/text/index.ts';
import type {
  Author,
  ChangedKey,
  HookStatus,
  RenderStatusResponse,
  ResourceStatus,
  Status,
} from '../../proto/generated/render.ts';
import {
  type EveryField,
  isProblem,
  MAX_LISTED_PENDING,
  type ResourceCounters,
  STATES,
  type State,
  stateName,
} from '../../proto/index.ts';
import { RevisionSchema, TimeSchema } from '../records/parse.ts';
import { limitJsonLength, listOf, StringsSchema, truncateMiddle, widenSubtrees } from './bounds.ts';
import { daemonProblem, encodeProblem, isTolerated, ProblemSchema, type ReportedProblem } from './problem.ts';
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

const OutdatedStateSchema = v.picklist(['failed', 'blocked', 'paused', 'pending']);

const ReportedFileSchema = v.object({
  dest: v.string(),
  /** The name of its resource. */
  name: v.string(),
  state: OutdatedStateSchema,
  /** The revision that the file on disk was rendered from; 0 if there is none in this store's history. */
  revision: RevisionSchema,
  reason: ReasonSchema,
  /** The newest change of a key that wasn't applied to the file, if the host knows it. */
  cause: v.optional(ChangeSummarySchema),
  /** The paths under which the file's template may read keys. */
  subtrees: StringsSchema,
});
/** A file that isn't up to date. */
export type ReportedFile = Readonly<v.InferOutput<typeof ReportedFileSchema>>;

/** A problem with the host that has it. That of a reported file also has the file's other fields. */
export interface HostProblem extends ReportedProblem, Partial<Pick<ReportedFile, 'revision' | 'cause'>> {
  /** '' if the daemon was asked directly, so that commands reach it without `--hosts`. */
  readonly host: string;
  /** The name of a file's resource. */
  readonly name?: string | undefined;
  /** Set if only a daemon's list has the problem, and `problemsOfDetails` doesn't. */
  readonly isOnlyListed?: boolean;
}

const ReportedHookSchema = v.object({
  name: v.string(),
  state: OutdatedStateSchema,
  reason: ReasonSchema,
});
type ReportedHook = Readonly<v.InferOutput<typeof ReportedHookSchema>>;

export const HostDetailsSchema = v.object({
  /** The first files that aren't up to date, the most severe state first. */
  files: listOf(ReportedFileSchema),
  /** The numbers of all such files. */
  counts: v.object({ failed: CountSchema, blocked: CountSchema, paused: CountSchema, pending: CountSchema }),
  /** The first hooks that aren't up to date, likewise, and the number of all. */
  hooks: listOf(ReportedHookSchema),
  hookCount: CountSchema,
  /** The first errors of conf.d, the templates and the source of the keys. */
  errors: StringsSchema,
  /** The first prefixes that no list sync keeps current; absent if there are none. */
  staleLists: v.optional(listOf(ReasonSchema)),
  /** The first warnings of files and hooks. Errors, such as invalid lists, come first, and then doubts that a service has loaded its file. */
  warnings: listOf(v.object({ dest: v.string(), reason: ReasonSchema })),
  /** The first entries of the daemon's list that are about no file, hook or list, such as its member's; absent if none. */
  problems: v.optional(listOf(ProblemSchema)),
  /** The most recently written keys that are skipped. A directory ends with a slash. */
  skipped: StringsSchema,
  /** The most severe state that didn't fit into `files`, `hooks` or `warnings`; absent if all their problems are listed. */
  unlistedProblem: v.optional(v.picklist(['failed', 'blocked', 'paused'])),
});
/** The record `details/NAME`: why a host isn't up to date, and its warnings. */
export type HostDetails = Readonly<v.InferOutput<typeof HostDetailsSchema>>;

/** The details of a host that has none. */
export const NO_DETAILS: HostDetails = {
  files: [],
  counts: { failed: 0, blocked: 0, paused: 0, pending: 0 },
  hooks: [],
  hookCount: 0,
  errors: [],
  warnings: [],
  skipped: [],
};

/** With these bounds, the record has about 100 KB at most. */
const MAX_FILES = MAX_LISTED_PENDING;
const MAX_HOOKS = 10;
const MAX_ERRORS = 5;
const MAX_PROBLEMS = 10;
const MAX_WARNINGS = 5;
/** In characters of JSON. */
const MAX_SUBTREES_LENGTH = 300;
const MAX_SKIPPED_LENGTH = 5_000;

/** The details have no timestamps or countdowns of their own, so they only change when the status does. */
export function buildDetails(status: RenderStatusResponse): HostDetails {
  const files = outdated(status.resources);
  // An optional hook must not displace one that counts.
  const hooks = outdated(status.hooks)
    .map(reportedHook)
    .sort((a, b) => Number(isTolerated(a)) - Number(isTolerated(b)));
  const count = (state: State): number => files.filter((file) => file.state === state).length;
  const errors = [...status.configErrors, ...(status.sourceError === '' ? [] : [status.sourceError])];
  const weight = (warning: Pick<ReportedProblem, 'reason'>): number =>
    fails(warning, 'status') ? 2 : Number(isUnconfirmed(warning.reason));
  const warnings = reportedWarnings(status)
    .map(({ dest, reason }) => ({ dest, reason: abridgeReason(reason) }))
    .sort((a, b) => weight(b) - weight(a));
  // Each list is sorted by severity, so its first entry beyond the bound is the most severe one that is left out.
  const unlisted = [
    files[MAX_FILES]?.state,
    hooks.slice(MAX_HOOKS).find((hook) => !isTolerated(hook))?.state,
    warnings.slice(MAX_WARNINGS).some((warning) => fails(warning, 'status')) && 'failed',
  ];
  const unlistedProblem = STATES.filter(isProblem).find((state) => unlisted.includes(state));
  const staleLists = status.staleLists.slice(0, MAX_ERRORS).map(({ reason }) => abridgeReason(reason));
  const problems = daemonProblems(status);
  return {
    files: files.slice(0, MAX_FILES).map((file) => reportedFile(file, status.changedRevision)),
    counts: {
      failed: count('failed'),
      blocked: count('blocked'),
      paused: count('paused'),
      pending: count('pending'),
    },
    hooks: hooks.slice(0, MAX_HOOKS),
    hookCount: hooks.length,
    errors: errors.slice(0, MAX_ERRORS).map(truncateMiddle),
    ...(staleLists.length > 0 && { staleLists }),
    warnings: warnings.slice(0, MAX_WARNINGS),
    ...(problems.length > 0 && { problems }),
    skipped: limitJsonLength(MAX_SKIPPED_LENGTH, status.skippedKeys),
    ...(unlistedProblem && { unlistedProblem }),
  };
}

/** A hook's warning without a severity is only about its last run, and no matter for the fleet. */
export function reportedWarnings({ resources, hooks }: RenderStatusResponse) {
  return [
    ...resources.flatMap(({ dest, status }) => (status?.warnings ?? []).map((reason) => ({ dest, reason }))),
    ...hooks.flatMap(({ name: dest, status }) =>
      (status?.warnings ?? []).flatMap((reason) => (reason.severity === '' ? [] : { dest, reason })),
    ),
  ];
}

/**
 * Leaves out what the rest of the details describes, and what each member says about the whole cluster. A warning about
 * the daemon's setup is only for those who may read all keys.
 */
function daemonProblems({
  problems,
  resources,
  hooks,
  staleLists,
}: RenderStatusResponse): readonly ReportedProblem[] {
  const described = new Set([
    ...resources.map(({ dest }) => dest),
    ...hooks.map(({ name }) => name),
    ...staleLists.map(({ reason }) => reason?.item),
  ]);
  return problems
    .filter(
      ({ subject, scope, reason }) =>
        !described.has(subject) && scope !== 'cluster' && reason?.code !== 'HostWarning',
    )
    .slice(0, MAX_PROBLEMS)
    .map((entry) => encodeProblem(daemonProblem(entry)));
}

/** Lists all that a host's details say about its files, its hooks, its keys and its configuration. */
export function problemsOfDetails(host: string, details: HostDetails = NO_DETAILS): readonly HostProblem[] {
  const { errors, staleLists = [], files, hooks, warnings, skipped } = details;
  const ofHost = (state: ReportedProblem['state'], message: string) => ({
    dest: '',
    state,
    reason: { code: '', message },
  });
  // A `for_each` has no file to warn about, and the details have only the first warnings.
  const [skippedKey] = warnings.some(({ reason }) => reason.code === 'KeysSkipped') ? [] : skipped;
  const problems: readonly ReportedProblem[] = [
    ...errors.map((message) => ofHost('failed', message)),
    ...staleLists.map((reason): ReportedProblem => ({ dest: '', state: 'failed', reason })),
    ...files,
    ...hooks.map(
      ({ name, ...hook }): ReportedProblem => ({
        ...hook,
        dest: name,
        ...(isTolerated(hook) && { state: 'warning' }),
      }),
    ),
    ...warnings.map((warning): ReportedProblem => ({ ...warning, state: 'warning' })),
    ...(skippedKey === undefined
      ? []
      : [ofHost('warning', `keys are skipped, such as ${JSON.stringify(skippedKey)}`)]),
  ];
  return problems.map((problem) => ({ ...problem, host }));
}

/** Returns a text that is equal for equivalent details. It omits what varies when a failure repeats, such as times. */
export function detailsFingerprint(details: HostDetails): string {
  const stable = { ...details, errors: details.errors.map(withoutVolatile) };
  return JSON.stringify(stable, (key, value: unknown) =>
    key === 'message' && typeof value === 'string' ? withoutVolatile(value) : value,
  );
}

/** Whether a warning says that a service is stopped, or may not have loaded its file. */
export function isUnconfirmed(warning: CommonReason): boolean {
  return caveatOf(warning) === 'unconfirmed';
}

/** Whether a key, or a directory above it, is among skipped keys. */
export function isSkipped(skipped: readonly string[], key: string): boolean {
  return skipped.some((one) => (one.endsWith('/') ? key.startsWith(one) : key === one));
}

/** Whether a file was rendered from a revision that the store doesn't have, or may not have. */
export function isAheadOfStore({ status }: Pick<ResourceStatus, 'status'>): boolean {
  const code = status?.reason?.code;
  return code === 'SourceBehind' || code === 'SourceChanged';
}

/** A problem counts as pending while a newer change is tried, so that no report blames that change for it. */
export function reportedState(status: Status | undefined): State {
  return status?.triesNewerChange ? 'pending' : stateName(status);
}

function reasonOf(status: Status | undefined): ReportedFile['reason'] {
  return status?.triesNewerChange
    ? { code: 'Applying', message: `is trying a newer change after ${status.reason?.code}` }
    : abridgeReason(status?.reason);
}

/** Sorted by severity, so that many paused files don't displace one that has failed. */
function outdated<Item extends Pick<ResourceStatus, 'status'>>(items: readonly Item[]) {
  return items
    .flatMap((item) => {
      const state = reportedState(item.status);
      return state === 'up_to_date' ? [] : [{ ...item, state }];
    })
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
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
type UnreportedOfHook =
  | 'subtrees'
  | 'patterns'
  | 'wantedRevision'
  | 'backlog'
  | 'runs'
  | 'failures'
  | 'gaps'
  | 'skipped'
  | 'lastRun'
  | 'lastOutput';

function reportedFile(
  file: ResourceStatus & Pick<ReportedFile, 'state'>,
  changedRevision: number,
): ReportedFile {
  const { dest, name, state, status, subtrees, cause } = file;
  const change = state === 'pending' ? undefined : cause?.keys[0];
  return {
    dest,
    name,
    state,
    // A file that only lacks its reload has the store's newest revision, which each report would raise again.
    revision: isAheadOfStore(file) ? 0 : Math.min(status?.appliedRevision ?? 0, changedRevision),
    reason: reasonOf(status),
    cause: change && changeSummary(change),
    subtrees: widenSubtrees(MAX_SUBTREES_LENGTH, subtrees),
  } satisfies EveryField<ResourceStatus & Status, UnreportedOfFile | NotCopied>;
}

function reportedHook({ name, state, status }: HookStatus & Pick<ReportedHook, 'state'>): ReportedHook {
  return { name, state, reason: reasonOf(status) } satisfies EveryField<
    HookStatus & Status,
    UnreportedOfHook | NotCopied
  >;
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
