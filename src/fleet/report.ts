import * as v from 'valibot';
import { parseJson, withoutVolatile } from '../lib/text/index.js';
import type { RenderStatusResponse, ResourceStatus } from '../proto/generated/render.js';

/** The part of a host's status that is reported. */
export interface ReportedStatus
  extends Pick<RenderStatusResponse, 'configErrors' | 'sourceError' | 'sensitiveSubtrees'> {
  readonly resources: readonly Pick<
    ResourceStatus,
    'dest' | 'state' | 'appliedRevision' | 'lastError' | 'subtrees' | 'cause' | 'waiting'
  >[];
}

// Reports are written by other hosts, so they are untrusted. Unknown fields are ignored: a newer version may add some.

const list = <Item extends v.GenericSchema>(item: Item) => v.pipe(v.array(item), v.readonly());
const StringsSchema = list(v.string());

const ChangeSummarySchema = v.object({
  key: v.string(),
  revision: v.number(),
  /** Such as "alice through m1"; empty if it isn't known. */
  author: v.string(),
  /** Unix time in milliseconds by the clock of the member that made the change; 0 if it isn't known. */
  at: v.number(),
});
export type ChangeSummary = Readonly<v.InferOutput<typeof ChangeSummarySchema>>;

const PendingFileSchema = v.object({
  dest: v.string(),
  /** The revision that the file on disk was rendered from; 0 if there is none. */
  revision: v.number(),
  /** After a failure, this includes the last lines of the command or the service. */
  reason: v.string(),
});
export type PendingFile = Readonly<v.InferOutput<typeof PendingFileSchema>>;

const ProblemFileSchema = v.object({
  ...PendingFileSchema.entries,
  /** `held`: a safety check or an operator blocks the update. */
  state: v.picklist(['failed', 'held']),
  /** The newest change of a key that wasn't applied to the file, if the host knows it. */
  cause: v.optional(ChangeSummarySchema),
  /** The paths under which the file's template may read keys. */
  subtrees: StringsSchema,
});
export type ProblemFile = Readonly<v.InferOutput<typeof ProblemFileSchema>>;

const HostReportSchema = v.object({
  /** Every change up to this revision that affects the host's files has been applied, or is explained below. */
  revision: v.number(),
  /** Number of the host's files. */
  total: v.number(),
  /** The paths under which the host's templates may read keys; '' selects every key. */
  subtrees: StringsSchema,
  /** The keys that sensitive files and hooks may read, whose values the web page masks; absent if there are none. */
  sensitive: v.nullish(StringsSchema),
  /** The failed and blocked files, truncated to MAX_FILES. `problemCount` is their total number. */
  files: list(ProblemFileSchema),
  problemCount: v.number(),
  /** The files whose change is pending, truncated if there are many. `pending` is their total number. */
  waiting: list(PendingFileSchema),
  pending: v.number(),
  /** The first errors of conf.d, the templates and the source of the keys. */
  errors: StringsSchema,
});
/** The state of a host's files, as it is stored under `hosts/NAME`. */
export type HostReport = Readonly<v.InferOutput<typeof HostReportSchema>>;

/** Bounds for the size of a report: about 60 KB in the worst case. */
const MAX_FILES = 20;
const MAX_ERRORS = 5;
const MAX_TEXT_LENGTH = 1_000;
const MAX_SUBTREES = 50;
const MAX_FILE_SUBTREES = 5;
/** In characters of JSON: the pending files, enough for 200 typical ones, and the list of all files. */
const MAX_PENDING_LENGTH = 30_000;
const MAX_FILE_LIST_LENGTH = 100_000;

/** Summarizes a host's status. A report has no timestamps or countdowns, so it only changes when the status does. */
export function buildReport(status: ReportedStatus, revision: number): HostReport {
  const problemFiles = status.resources.filter(hasProblem);
  const waiting = status.resources
    .filter((resource) => resource.state === 'pending' && !hasProblem(resource))
    .map(({ dest, appliedRevision, waiting }) => ({ dest, revision: appliedRevision, reason: waiting }));
  const subtrees = [...new Set(status.resources.flatMap((resource) => resource.subtrees))].sort();
  const errors = [...status.configErrors, ...(status.sourceError === '' ? [] : [status.sourceError])];
  return {
    revision,
    total: status.resources.length,
    subtrees: limitSubtrees(MAX_SUBTREES, subtrees),
    ...(status.sensitiveSubtrees.length > 0 && {
      sensitive: limitSubtrees(MAX_SUBTREES, status.sensitiveSubtrees),
    }),
    files: problemFiles.slice(0, MAX_FILES).map((file) => ({
      dest: file.dest,
      state: file.state === 'held' ? 'held' : 'failed',
      revision: file.appliedRevision,
      reason: truncateMiddle(file.lastError),
      ...summarizeCause(file.cause),
      subtrees: limitSubtrees(MAX_FILE_SUBTREES, file.subtrees),
    })),
    problemCount: problemFiles.length,
    waiting: limitJsonLength(MAX_PENDING_LENGTH, waiting),
    pending: waiting.length,
    errors: errors.slice(0, MAX_ERRORS).map(truncateMiddle),
  };
}

/**
 * Returns a string that is equal for equivalent reports. It omits what varies when a failure repeats, such as
 * timestamps.
 */
export function fingerprint({ files, waiting, errors, ...rest }: HostReport): string {
  return JSON.stringify({
    ...rest,
    files: files.map((file) => ({ ...file, reason: withoutVolatile(file.reason) })),
    // A file that only waits for its reload has the store's latest revision, which writing a report would raise again.
    waiting: waiting.map(({ dest, reason }) => [dest, reason]),
    errors: errors.map(withoutVolatile),
  });
}

/** Falls back to the subtree of all keys if there are more than `count` subtrees. */
function limitSubtrees(count: number, subtrees: readonly string[]): readonly string[] {
  return subtrees.length > count ? [''] : subtrees;
}

function summarizeCause(cause: ResourceStatus['cause']): Pick<ProblemFile, 'cause'> {
  const [newest] = cause?.keys ?? [];
  if (newest === undefined) return {};
  const { key, revision, author, changedAt } = newest;
  return { cause: { key: truncateMiddle(key), revision, author, at: changedAt } };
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

function hasProblem({ state, lastError }: Pick<ResourceStatus, 'state' | 'lastError'>): boolean {
  return state === 'failed' || state === 'held' || lastError !== '';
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
