import * as v from 'valibot';
import { parseJson, withoutVolatile } from '../lib/text/index.js';
import type {
  HookStatus,
  Reason,
  RenderStatusResponse,
  ResourceStatus,
  Status,
} from '../proto/generated/render.js';
import { CAVEATS, caveatOf, isProblem, reasonName, reasonNames, STATES, stateName } from '../proto/index.js';

/** The part of a host's status that is reported. */
export interface ReportedStatus
  extends Pick<RenderStatusResponse, 'configErrors' | 'sourceError' | 'sensitiveSubtrees'>,
    Partial<Pick<RenderStatusResponse, 'skippedKeys' | 'changedRevision'>> {
  readonly configErrorSubtrees?: readonly string[];
  readonly itemSubtrees?: string[];
  readonly resources: readonly ReportedFile[];
  readonly hooks?: readonly ReportedHookStatus[];
}

interface ReportedFile
  extends Pick<ResourceStatus, 'name' | 'dest' | 'subtrees' | 'cause'>,
    Partial<Pick<ResourceStatus, 'reloadDue'>> {
  readonly status:
    | (Pick<Status, 'state' | 'appliedRevision'> & {
        readonly reason: ReasonFields | undefined;
        readonly warnings: readonly ReasonFields[];
      })
    | undefined;
}

type ReportedHookStatus = Pick<HookStatus, 'name' | 'wantedRevision' | 'subtrees'> &
  Pick<ReportedFile, 'status'>;

/** The fields of a reason that are reported. The others, such as the output of a command, are quoted in its message. */
export type ReasonFields = Pick<
  Reason,
  'code' | 'message' | 'rolledBack' | 'service' | 'by' | 'rollout' | 'host' | 'all'
> &
  Partial<Pick<Reason, 'since'>>;

// Reports are written by other hosts, so they are untrusted. Unknown fields are ignored: a newer version may add some.

const list = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.readonly());
const StringsSchema = list(v.string());

const ChangeSummarySchema = v.object({
  key: v.string(),
  revision: v.number(),
  deleted: v.boolean(),
  /** Absent if it isn't known. */
  author: v.optional(
    v.object({ user: v.string(), certificate: v.string(), member: v.string(), isInternal: v.boolean() }),
  ),
  /** Unix time in milliseconds by the clock of the member that made the change; 0 if it isn't known. */
  at: v.number(),
});
export type ChangeSummary = Readonly<v.InferOutput<typeof ChangeSummarySchema>>;

/** See `Reason` in render.proto. Fields that don't apply are absent. */
const ReportedReasonSchema = v.object({
  /** A newer version may report a code that this one doesn't know. Its message can still be shown. */
  code: v.fallback(v.picklist(reasonNames()), 'Unspecified'),
  /** After a failure, this includes the last lines of the command or the service. */
  message: v.string(),
  rolledBack: v.optional(v.boolean()),
  service: v.optional(v.string()),
  by: v.optional(v.string()),
  rollout: v.optional(v.string()),
  host: v.optional(v.string()),
  all: v.optional(v.boolean()),
  since: v.optional(v.number()),
});
export type ReportedReason = Readonly<v.InferOutput<typeof ReportedReasonSchema>>;

const FileWarningSchema = v.object({ dest: v.string(), reason: ReportedReasonSchema });

const PendingFileSchema = v.object({
  dest: v.string(),
  /** The name of its resource. */
  name: v.string(),
  /** The revision that the file on disk was rendered from; 0 if there is none. */
  revision: v.number(),
  reason: ReportedReasonSchema,
});

const WaitingFileSchema = v.object({
  ...PendingFileSchema.entries,
  /** The paths under which the file's template may read keys; absent if they are those of the whole report. */
  subtrees: v.optional(StringsSchema),
  /** The file on disk has yet to be reloaded. */
  reloadDue: v.optional(v.boolean()),
});
export type PendingFile = Readonly<v.InferOutput<typeof WaitingFileSchema>>;

const ProblemFileSchema = v.object({
  ...PendingFileSchema.entries,
  state: v.picklist(['failed', 'blocked', 'paused']),
  /** The newest change of a key that wasn't applied to the file, if the host knows it. */
  cause: v.optional(ChangeSummarySchema),
  /** The paths under which the file's template may read keys. */
  subtrees: StringsSchema,
});
export type ProblemFile = Readonly<v.InferOutput<typeof ProblemFileSchema>>;

const ReportedHookSchema = v.object({
  name: v.string(),
  state: v.picklist(STATES),
  /** It has processed the changes up to this revision. */
  revision: v.number(),
  /** The revision of the newest change that it has received; 0 if there was none since the host's start. */
  wanted: v.number(),
  reason: v.optional(ReportedReasonSchema),
  subtrees: StringsSchema,
});
export type ReportedHook = Readonly<v.InferOutput<typeof ReportedHookSchema>>;

const HostReportSchema = v.object({
  /** Every change up to this revision that affects the host's files has been applied, or is explained below. */
  revision: v.number(),
  /** Set while pending files hold back `revision`: all other files have processed the changes up to this one. */
  received: v.optional(v.number()),
  /** Number of the host's files. */
  total: v.number(),
  /** The paths under which the host's templates may read keys; '' selects every key. */
  subtrees: StringsSchema,
  /** The keys that sensitive files and hooks may read, whose values the web page masks; absent if there are none. */
  sensitive: v.nullish(StringsSchema),
  /** The failed, blocked and paused files in that order, truncated to MAX_FILES. `problemCount` is their total number. */
  files: list(ProblemFileSchema),
  problemCount: v.number(),
  /** The paths under which those that are left out may read keys; absent if none is. */
  omittedSubtrees: v.optional(StringsSchema),
  /** The files whose change is pending, truncated if there are many. `pending` is their total number. */
  waiting: list(WaitingFileSchema),
  pending: v.number(),
  /** The first warnings of files, such as `Unverified`; absent if there are none. */
  warnings: v.optional(list(FileWarningSchema)),
  /** For each caveat, the paths under which the files with such a warning may read keys; absent if no file has one. */
  caveats: v.optional(
    list(v.object({ caveat: v.picklist(CAVEATS), subtrees: StringsSchema, since: v.optional(v.number()) })),
  ),
  /** The most recently written keys that are skipped, as in `RenderStatusResponse`; absent if there are none. */
  skipped: v.optional(StringsSchema),
  /** The hooks, the most severe state first, truncated to MAX_HOOKS; absent if there are none. */
  hooks: v.optional(list(ReportedHookSchema)),
  /** The first errors of conf.d, the templates and the source of the keys. */
  errors: StringsSchema,
  /** The paths of the keys that those errors concern; absent if they concern all. */
  errorSubtrees: v.optional(StringsSchema),
});
/** The state of a host's files, as it is stored under `hosts/NAME`. */
export type HostReport = Readonly<v.InferOutput<typeof HostReportSchema>>;

/** Bounds for the size of a report: about 250 KB in the worst case. */
const MAX_FILES = 20;
const MAX_HOOKS = 20;
const MAX_ERRORS = 5;
const MAX_WARNINGS = 5;
const MAX_TEXT_LENGTH = 1_000;
const MAX_SUBTREES = 50;
const MAX_FILE_SUBTREES = 5;
/** In characters of JSON: the pending files (200 typical ones), the skipped keys, the subtrees of all hooks, and the list of all files. */
const MAX_PENDING_LENGTH = 50_000;
const MAX_SKIPPED_LENGTH = 10_000;
const MAX_HOOK_SUBTREES_LENGTH = 100_000;
const MAX_FILE_LIST_LENGTH = 100_000;

/** Summarizes a host's status. A report has no timestamps or countdowns, so it only changes when the status does. */
export function buildReport(status: ReportedStatus, revision: number): HostReport {
  const problemFiles = status.resources
    .flatMap((file) => {
      const state = stateName(file.status);
      return isProblem(state) ? [{ file, state }] : [];
    })
    // Many paused files must not displace one that has failed.
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  // A key that is put where a `for_each` finds its items concerns the host before it has a file.
  const subtrees = subtreesOf([...status.resources, { subtrees: status.itemSubtrees ?? [] }]);
  const waiting = status.resources
    .filter((file) => stateName(file.status) === 'pending')
    .map((file) => ({
      ...summarizeFile(file),
      ...(subtrees.some((subtree) => !file.subtrees.includes(subtree)) && {
        subtrees: limitSubtrees(MAX_FILE_SUBTREES, file.subtrees),
      }),
      ...(file.reloadDue === true && { reloadDue: true }),
    }));
  const caveats = CAVEATS.flatMap((caveat) => {
    const warningsOf = ({ status }: ReportedFile) =>
      status?.warnings.filter(({ code }) => caveatOf(reasonName(code)) === caveat) ?? [];
    const files = status.resources.filter((file) => warningsOf(file).length > 0);
    const since = files.flatMap(warningsOf).reduce((newest, one) => Math.max(newest, one.since ?? 0), 0);
    return files.length === 0 ? [] : { caveat, subtrees: subtreesOf(files), ...(since > 0 && { since }) };
  });
  const { changedRevision = 0, skippedKeys = [], configErrorSubtrees = [] } = status;
  const warnings = status.resources
    .flatMap(({ dest, status }) => (status?.warnings ?? []).map((warning) => ({ dest, warning })))
    .sort(
      (a, b) =>
        Number(isUnverified(b.warning)) - Number(isUnverified(a.warning)) ||
        (b.warning.since ?? 0) - (a.warning.since ?? 0),
    )
    .slice(0, MAX_WARNINGS)
    .map(({ dest, warning }) => ({ dest, reason: summarizeReason(warning) }));
  const hooks = (status.hooks ?? [])
    .map(summarizeHook)
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state))
    .slice(0, MAX_HOOKS);
  const errors = [...status.configErrors, ...(status.sourceError === '' ? [] : [status.sourceError])];
  return {
    revision,
    ...(waiting.length > 0 && changedRevision > revision && { received: changedRevision }),
    total: status.resources.length,
    subtrees,
    ...(status.sensitiveSubtrees.length > 0 && {
      sensitive: limitSubtrees(MAX_SUBTREES, status.sensitiveSubtrees),
    }),
    files: problemFiles.slice(0, MAX_FILES).map(({ file, state }) => ({
      ...summarizeFile(file),
      state,
      ...summarizeCause(file.cause),
      subtrees: limitSubtrees(MAX_FILE_SUBTREES, file.subtrees),
    })),
    problemCount: problemFiles.length,
    ...(problemFiles.length > MAX_FILES && {
      omittedSubtrees: subtreesOf(problemFiles.slice(MAX_FILES).map(({ file }) => file)),
    }),
    waiting: limitJsonLength(MAX_PENDING_LENGTH, waiting),
    pending: waiting.length,
    ...(warnings.length > 0 && { warnings }),
    ...(caveats.length > 0 && { caveats }),
    ...(skippedKeys.length > 0 && { skipped: limitJsonLength(MAX_SKIPPED_LENGTH, skippedKeys) }),
    ...(hooks.length > 0 && { hooks: limitHookSubtrees(hooks) }),
    errors: errors.slice(0, MAX_ERRORS).map(truncateMiddle),
    ...(status.sourceError === '' &&
      configErrorSubtrees.length > 0 && { errorSubtrees: limitSubtrees(MAX_SUBTREES, configErrorSubtrees) }),
  };
}

function subtreesOf(files: readonly Pick<ReportedFile, 'subtrees'>[]): readonly string[] {
  return limitSubtrees(MAX_SUBTREES, [...new Set(files.flatMap(({ subtrees }) => subtrees))].sort());
}

/**
 * Returns a string that is equal for equivalent reports. It omits what varies when a failure repeats, such as
 * timestamps.
 */
export function fingerprint({
  files,
  waiting,
  warnings = [],
  hooks = [],
  errors,
  ...rest
}: HostReport): string {
  const stable = (reason: ReportedReason) => ({ ...reason, message: withoutVolatile(reason.message) });
  return JSON.stringify({
    ...rest,
    files: files.map((file) => ({ ...file, reason: stable(file.reason) })),
    // A file that only waits for its reload has the store's latest revision, which writing a report would raise again.
    waiting: waiting.map(({ revision: _revision, ...file }) => file),
    warnings: warnings.map(({ dest, reason }) => [dest, stable(reason)]),
    // The revision of an idle hook follows that of the store, too.
    hooks: hooks.map(({ revision: _revision, reason, ...hook }) => [hook, reason && stable(reason)]),
    errors: errors.map(withoutVolatile),
  });
}

/** Falls back to the subtree of all keys if there are more than `count` subtrees. */
function limitSubtrees(count: number, subtrees: readonly string[]): readonly string[] {
  return subtrees.length > count ? [''] : subtrees;
}

/**
 * Keeps the hooks' subtrees exact as long as they fit. Falling back to all keys is a last resort: a change that a hook
 * doesn't read causes no report, so whoever waits for that change times out.
 */
function limitHookSubtrees(hooks: readonly ReportedHook[]): readonly ReportedHook[] {
  let remaining = MAX_HOOK_SUBTREES_LENGTH;
  return hooks.map((hook) => {
    const { length } = JSON.stringify(hook.subtrees);
    if (length > remaining) return { ...hook, subtrees: [''] };
    remaining -= length;
    return hook;
  });
}

/** Other warnings must not displace this one, because it qualifies the state of the file. */
function isUnverified({ code }: ReasonFields): boolean {
  return reasonName(code) === 'Unverified';
}

function summarizeFile({ dest, name, status }: ReportedFile): PendingFile {
  return { dest, name, revision: status?.appliedRevision ?? 0, reason: summarizeReason(status?.reason) };
}

function summarizeHook({ name, status, wantedRevision, subtrees }: ReportedHookStatus): ReportedHook {
  return {
    name,
    state: stateName(status),
    revision: status?.appliedRevision ?? 0,
    wanted: wantedRevision,
    ...(status?.reason && { reason: summarizeReason(status.reason) }),
    subtrees,
  };
}

function summarizeReason(reason: ReasonFields | undefined): ReportedReason {
  if (reason === undefined) return { code: 'Unspecified', message: '' };
  const { code, message, rolledBack, service, by, rollout, host, all, since } = reason;
  const fields = Object.entries({ rolledBack, service, by, rollout, host, all, since }).filter(
    ([, value]) => value,
  );
  return { code: reasonName(code), message: truncateMiddle(message), ...Object.fromEntries(fields) };
}

function summarizeCause(cause: ResourceStatus['cause']): Pick<ProblemFile, 'cause'> {
  const [newest] = cause?.keys ?? [];
  if (newest === undefined) return {};
  const { key, revision, deleted, changedBy, changedAt } = newest;
  return { cause: { key: truncateMiddle(key), revision, deleted, author: changedBy, at: changedAt } };
}

/** The sorted paths of a host's files, truncated if there are very many. */
export function listFiles({ resources }: ReportedStatus): readonly string[] {
  return limitJsonLength(MAX_FILE_LIST_LENGTH, resources.map(({ dest }) => dest).sort());
}

/** Returns as many leading items as fit into `maxLength` characters of JSON. */
function limitJsonLength<Item>(maxLength: number, items: readonly Item[]): readonly Item[] {
  let size = 0;
  return items.filter((item) => {
    size += JSON.stringify(item).length;
    return size <= maxLength;
  });
}

/** Keeps both ends, because the error is usually at the end of a command's output. */
function truncateMiddle(text: string): string {
  const half = MAX_TEXT_LENGTH / 2;
  return text.length <= MAX_TEXT_LENGTH ? text : `${text.slice(0, half)}\n…\n${text.slice(-half)}`;
}

/** Parses a report. Returns undefined if it is invalid, for example because a newer version has written it. */
export function parseReport(text: string): HostReport | undefined {
  const result = v.safeParse(HostReportSchema, parseJson(text), { abortEarly: true });
  return result.success ? result.output : undefined;
}

/** Parses the list of a host's files. Returns an empty list if it is missing or invalid. */
export function parseFiles(text = ''): readonly string[] {
  const value = parseJson(text);
  return v.is(StringsSchema, value) ? value : [];
}
