import { isRecord, parseJson, withoutVolatile } from '../lib/text/index.js';
import type { RenderStatusResponse, ResourceStatus } from '../proto/generated/render.js';

/** The part of a host's status that is reported. */
export interface ReportedStatus
  extends Pick<RenderStatusResponse, 'configErrors' | 'sourceError' | 'sensitiveSubtrees'> {
  readonly resources: readonly Pick<
    ResourceStatus,
    'dest' | 'state' | 'appliedRevision' | 'lastError' | 'subtrees' | 'cause' | 'waiting'
  >[];
}

/** What a host tells the others about its files. */
export interface HostReport {
  /** Every change up to this revision that affects the host's files has been applied, or is explained below. */
  readonly revision: number;
  /** Number of the host's files. */
  readonly total: number;
  /** The keys that its templates may read, as subtrees; '' is every key. */
  readonly subtrees: readonly string[];
  /** The keys that its sensitive files and hooks may read, whose values the web page masks; absent if there are none. */
  readonly sensitive?: readonly string[];
  /** Files that don't match the keys; the first few of `troubled`. */
  readonly files: readonly ProblemFile[];
  readonly troubled: number;
  /** Files whose change is still to be done; the first of `pending`. */
  readonly waiting: readonly PendingFile[];
  readonly pending: number;
  /** Errors of conf.d, templates and the source of the keys; the first few. */
  readonly errors: readonly string[];
}

export interface PendingFile {
  readonly dest: string;
  /** The revision that the file in place was made from; 0 if there is none. */
  readonly revision: number;
  /** After a failure, with the last lines of the command or the service. */
  readonly reason: string;
}

export interface ProblemFile extends PendingFile {
  /** `held` files are left as they are on purpose. */
  readonly state: 'failed' | 'held';
  /** The newest change of a key that the file failed to take, if the host knows it. */
  readonly cause?: ChangeSummary | undefined;
  /** The keys that its template may read. */
  readonly subtrees: readonly string[];
}

export interface ChangeSummary {
  readonly key: string;
  readonly revision: number;
  /** Such as "alice through m1"; empty if it isn't known. */
  readonly author: string;
  /** Unix time in milliseconds by the clock of the member that made the change; 0 if it isn't known. */
  readonly at: number;
}

/** Bounds for the size of a report: about 60 KB in the worst case. */
const MAX_FILES = 20;
const MAX_ERRORS = 5;
const MAX_TEXT = 1_000;
const MAX_SUBTREES = 50;
const MAX_FILE_SUBTREES = 5;
/** Characters of the waiting files, enough for 200 usual ones, and of the list of all files. */
const MAX_WAITING = 30_000;
const MAX_LIST = 100_000;

/** Summarizes a host's status. It has no times and no countdowns, so it only changes when something has happened. */
export function buildReport(status: ReportedStatus, revision: number): HostReport {
  const troubled = status.resources.filter(isTroubled);
  const waiting = status.resources
    .filter((resource) => resource.state === 'pending' && !isTroubled(resource))
    .map(({ dest, appliedRevision, waiting }) => ({ dest, revision: appliedRevision, reason: waiting }));
  const subtrees = [...new Set(status.resources.flatMap((resource) => resource.subtrees))].sort();
  const errors = [...status.configErrors, ...(status.sourceError === '' ? [] : [status.sourceError])];
  return {
    revision,
    total: status.resources.length,
    subtrees: atMost(MAX_SUBTREES, subtrees),
    ...(status.sensitiveSubtrees.length > 0 && { sensitive: atMost(MAX_SUBTREES, status.sensitiveSubtrees) }),
    files: troubled.slice(0, MAX_FILES).map((file) => ({
      dest: file.dest,
      state: file.state === 'held' ? 'held' : 'failed',
      revision: file.appliedRevision,
      reason: short(file.lastError),
      ...summaryOf(file.cause),
      subtrees: atMost(MAX_FILE_SUBTREES, file.subtrees),
    })),
    troubled: troubled.length,
    waiting: fitting(MAX_WAITING, waiting),
    pending: waiting.length,
    errors: errors.slice(0, MAX_ERRORS).map(short),
  };
}

/** What two reports have in common that say the same: a failure that repeats has other times in its output. */
export function fingerprint({ files, waiting, errors, ...rest }: HostReport): string {
  return JSON.stringify({
    ...rest,
    files: files.map((file) => ({ ...file, reason: withoutVolatile(file.reason) })),
    // A file that only waits for its reload has the store's revision, which each report raises.
    waiting: waiting.map(({ dest, reason }) => [dest, reason]),
    errors: errors.map(withoutVolatile),
  });
}

/** All keys, if there would be too many subtrees. */
function atMost(count: number, subtrees: readonly string[]): readonly string[] {
  return subtrees.length > count ? [''] : subtrees;
}

function summaryOf(cause: ResourceStatus['cause']): Pick<ProblemFile, 'cause'> {
  const [newest] = cause?.keys ?? [];
  if (newest === undefined) return {};
  const { key, revision, author, changedAt } = newest;
  return { cause: { key: short(key), revision, author, at: changedAt } };
}

/** The paths of a host's files, sorted; the first of them if there are very many. */
export function listFiles({ resources }: ReportedStatus): readonly string[] {
  return fitting(MAX_LIST, resources.map(({ dest }) => dest).sort());
}

/** The first items, as many as fit into so many characters of JSON. */
function fitting<Item>(room: number, items: readonly Item[]): readonly Item[] {
  let size = 0;
  return items.filter((item) => {
    size += JSON.stringify(item).length;
    return size <= room;
  });
}

function isTroubled({ state, lastError }: Pick<ResourceStatus, 'state' | 'lastError'>): boolean {
  return state === 'failed' || state === 'held' || lastError !== '';
}

/** The end of a command's output usually says what is wrong. */
function short(text: string): string {
  const half = MAX_TEXT / 2;
  return text.length <= MAX_TEXT ? text : `${text.slice(0, half)}\n…\n${text.slice(-half)}`;
}

/** Reads a report. Returns undefined if it isn't one, for example because a newer version has written it. */
export function parseReport(text: string): HostReport | undefined {
  const report = parseJson(text);
  return isReport(report) ? report : undefined;
}

/** Reads the list of a host's files; empty if there is none. */
export function parseFiles(text = ''): readonly string[] {
  const value = parseJson(text);
  return isListOf<string>(value, (one) => typeof one === 'string') ? value : [];
}

function isReport(value: unknown): value is HostReport {
  return (
    has(value, { revision: 'number', total: 'number', troubled: 'number', pending: 'number' }) &&
    isListOf(value.waiting, (one) => has(one, { dest: 'string', revision: 'number', reason: 'string' })) &&
    isListOf(value.subtrees, (one) => typeof one === 'string') &&
    isListOf(value.sensitive ?? [], (one) => typeof one === 'string') &&
    isListOf(value.errors, (one) => typeof one === 'string') &&
    isListOf(
      value.files,
      (one) =>
        has(one, { dest: 'string', state: 'string', revision: 'number', reason: 'string' }) &&
        (one.state === 'failed' || one.state === 'held') &&
        isListOf(one.subtrees, (subtree) => typeof subtree === 'string') &&
        (one.cause === undefined ||
          has(one.cause, { key: 'string', revision: 'number', author: 'string', at: 'number' })),
    )
  );
}

function has(
  value: unknown,
  fields: Readonly<Record<string, 'number' | 'string'>>,
): value is Readonly<Record<string, unknown>> {
  return isRecord(value) && Object.entries(fields).every(([name, type]) => typeof value[name] === type);
}

function isListOf<Item>(value: unknown, isItem: (item: unknown) => boolean): value is readonly Item[] {
  return Array.isArray(value) && value.every(isItem);
}
