import * as v from 'valibot';
import { withoutVolatile } from '../../lib/text/index.js';
import { MAX_LISTED_PENDING, STATES, type State, stateName } from '../../proto/index.js';
import { caveatOf } from '../../success/index.js';
import { RevisionSchema, TimeSchema } from '../records/parse.js';
import { limitJsonLength, listOf, StringsSchema, truncateMiddle, widenSubtrees } from './bounds.js';
import { type ReportedProblem, ReportedProblemSchema, reportedProblem } from './problem.js';
import { type ReportedReason, ReportedReasonSchema, reportedReason } from './reason.js';
import type { FileStatus, ReportedStatus } from './status.js';
import { CountSchema } from './summary.js';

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
    }),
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
  reason: ReportedReasonSchema,
  /** The newest change of a key that wasn't applied to the file, if the host knows it. */
  cause: v.optional(ChangeSummarySchema),
  /** The paths under which the file's template may read keys. */
  subtrees: StringsSchema,
});
/** A file that isn't up to date. */
export type ReportedFile = Readonly<v.InferOutput<typeof ReportedFileSchema>>;

export const HostDetailsSchema = v.object({
  /** The first files that aren't up to date, the most severe state first. */
  files: listOf(ReportedFileSchema),
  /** The numbers of all such files. */
  counts: v.object({ failed: CountSchema, blocked: CountSchema, paused: CountSchema, pending: CountSchema }),
  /** The first hooks that aren't up to date, likewise, and the number of all. */
  hooks: listOf(v.object({ name: v.string(), state: OutdatedStateSchema, reason: ReportedReasonSchema })),
  hookCount: CountSchema,
  /** The first errors of conf.d, the templates and the source of the keys. */
  errors: StringsSchema,
  /** The first prefixes that no list sync keeps current; absent if there are none. */
  staleLists: v.optional(listOf(ReportedReasonSchema)),
  /** The first warnings of files. Errors, such as invalid lists, come first, and then doubts that a service has loaded its file. */
  warnings: listOf(v.object({ dest: v.string(), reason: ReportedReasonSchema })),
  /** The first entries of the daemon's list that are about no file, hook or list, such as its member's; absent if none. */
  problems: v.optional(listOf(ReportedProblemSchema)),
  /** The most recently written keys that are skipped. A directory ends with a slash. */
  skipped: StringsSchema,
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
export function buildDetails(status: ReportedStatus): HostDetails {
  const files = outdated(status.resources);
  const hooks = outdated(status.hooks);
  const count = (state: State): number => files.filter((file) => file.state === state).length;
  const errors = [...status.configErrors, ...(status.sourceError === '' ? [] : [status.sourceError])];
  const warnings = status.resources.flatMap(({ dest, status }) =>
    (status?.warnings ?? []).map((warning) => ({ dest, reason: reportedReason(warning) })),
  );
  const weight = (warning: ReportedReason): number => (warning.isError ? 2 : Number(isUnconfirmed(warning)));
  const staleLists = status.staleLists.slice(0, MAX_ERRORS).map(({ reason }) => reportedReason(reason));
  const problems = daemonProblems(status);
  return {
    files: files.slice(0, MAX_FILES).map((file) => reportedFile(file, status.changedRevision)),
    counts: {
      failed: count('failed'),
      blocked: count('blocked'),
      paused: count('paused'),
      pending: count('pending'),
    },
    hooks: hooks
      .slice(0, MAX_HOOKS)
      .map(({ name, state, status }) => ({ name, state, reason: reasonOf(status) })),
    hookCount: hooks.length,
    errors: errors.slice(0, MAX_ERRORS).map(truncateMiddle),
    ...(staleLists.length > 0 && { staleLists }),
    warnings: warnings.sort((a, b) => weight(b.reason) - weight(a.reason)).slice(0, MAX_WARNINGS),
    ...(problems.length > 0 && { problems }),
    skipped: limitJsonLength(MAX_SKIPPED_LENGTH, status.skippedKeys),
  };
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
}: ReportedStatus): readonly ReportedProblem[] {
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
    .map(reportedProblem);
}

/** Returns a text that is equal for equivalent details. It omits what varies when a failure repeats, such as times. */
export function detailsFingerprint(details: HostDetails): string {
  const stable = { ...details, errors: details.errors.map(withoutVolatile) };
  return JSON.stringify(stable, (key, value: unknown) =>
    key === 'message' && typeof value === 'string' ? withoutVolatile(value) : value,
  );
}

/** Whether a warning says that a service is stopped, or may not have loaded its file. */
export function isUnconfirmed(warning: Omit<ReportedReason, 'steps'>): boolean {
  return caveatOf(warning) === 'unconfirmed';
}

/** Whether a key, or a directory above it, is among skipped keys. */
export function isSkipped(skipped: readonly string[], key: string): boolean {
  return skipped.some((one) => (one.endsWith('/') ? key.startsWith(one) : key === one));
}

/** Whether a file was rendered from a revision that the store doesn't have, or may not have. */
export function isAheadOfStore({ status }: Pick<FileStatus, 'status'>): boolean {
  const code = status?.reason?.code;
  return code === 'SourceBehind' || code === 'SourceChanged';
}

/** A problem counts as pending while a newer change is tried, so that no report blames that change for it. */
export function reportedState(status: FileStatus['status']): State {
  return status?.triesNewerChange ? 'pending' : stateName(status);
}

function reasonOf(status: FileStatus['status']): ReportedReason {
  return status?.triesNewerChange
    ? { code: 'Applying', message: `is trying a newer change after ${status.reason?.code}` }
    : reportedReason(status?.reason);
}

/** Sorted by severity, so that many paused files don't displace one that has failed. */
function outdated<Item extends Pick<FileStatus, 'status'>>(items: readonly Item[]) {
  return items
    .flatMap((item) => {
      const state = reportedState(item.status);
      return state === 'up_to_date' ? [] : [{ ...item, state }];
    })
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
}

function reportedFile(file: FileStatus & Pick<ReportedFile, 'state'>, changedRevision: number): ReportedFile {
  const { dest, name, state, status, subtrees, cause } = file;
  const change = state === 'pending' ? undefined : cause?.keys[0];
  return {
    dest,
    name,
    state,
    // A file that only lacks its reload has the store's newest revision, which each report would raise again.
    revision: isAheadOfStore(file) ? 0 : Math.min(status?.appliedRevision ?? 0, changedRevision),
    reason: reasonOf(status),
    ...(change && {
      cause: {
        key: truncateMiddle(change.key),
        revision: change.revision,
        deleted: change.deleted,
        author: change.changedBy,
        at: change.changedAt,
      },
    }),
    subtrees: widenSubtrees(MAX_SUBTREES_LENGTH, subtrees),
  };
}
