import { groupByCause, problemOf } from '../../../../../fleet/index.ts';
import {
  authorText,
  groupEqualFiles,
  oneLine,
  plural,
  printableLines,
  truncatedList,
  withoutVolatile,
} from '../../../../../lib/text/index.ts';
import {
  type ChangedKey,
  type HookStatus,
  type LineCounts,
  type Problem,
  type RenderCause,
  type RenderStatusResponse,
  type ResourceStatus,
  RunningCommand_Kind,
  type Status,
} from '../../../../../proto/generated/render.ts';
import { isProblem, mainSteps, type Step, stateName, warningLabel } from '../../../../../proto/index.ts';
import { INDENT, type Indicators, labeled, wrap } from '../../../../output/layout.ts';
import { formatAge, formatTimestamp } from '../../../../output/time.ts';
import { abbreviateList } from '../../../../progress.ts';
import { maxDisplayWidth, padToWidth } from '../../../../width.ts';
import { shortenPath, shortenPathsIn } from '../../../files/paths.ts';
import { type ConnectionContext, stepLines } from '../../../invocation/suggestions.ts';
import { problemLines } from './other-problems.ts';
import { staleListLines } from './stale-lists.ts';

/** Maximum number of changed keys that are named for a file. */
const MAX_KEYS = 3;
/** Maximum number of files that are named for one problem. */
const MAX_NAMED_PROBLEMS = 10;

/** A file or a hook in the list. */
interface Row {
  /** Of all files in the row. */
  readonly names: readonly string[];
  /** The path of the file, or the name of the hook. */
  readonly dest: string;
  readonly status: Status | undefined;
  /** The state and the name of the file or hook, and how far it has come. */
  readonly heading: readonly string[];
  /** The change of keys with which its problem began; '' if there is none. */
  readonly change: string;
}

/** Files that are in the same state, with the same reason and warnings. */
type EqualFiles = readonly [ResourceStatus, ...ResourceStatus[]];

/**
 * Formats the state of each file and hook in 80 columns. Problems come first: the files that have the same one, its
 * explanation with the next steps, and then what it holds back. `others` are the result of `otherProblems`.
 * Unless `listsAll` is set, equal files of a long list share a row.
 */
export function statusText(
  response: RenderStatusResponse,
  others: readonly Problem[],
  nowMs: number,
  indicators: Indicators,
  connection: ConnectionContext,
  listsAll = false,
): string {
  const { resources, hooks, configErrors, warnings, source, sourceState } = response;
  const groups = listsAll ? resources.map((file): EqualFiles => [file]) : groupFiles(resources, nowMs);
  const width = maxDisplayWidth(groups.map(nameOf));
  const rows = [
    ...groups.map((files) => fileRow(files, width, indicators, nowMs)),
    ...hooks.map((hook) => hookRow(hook, indicators, nowMs)),
  ];
  const hasProblem = ({ status }: Row): boolean => isProblem(stateName(status));
  const causes = groupByCause(
    rows.filter(hasProblem).map((row) => ({ ...row, ...problemOf(row.dest, row.status), host: '' })),
  );
  const warningLines = warningPrinter(rows, connection);
  const isHealthyLocalStore = source === 'embedded' && (sourceState === '' || sourceState === 'connected');
  return printableLines([
    // The source (where the keys come from) is omitted if it is the member's own store, except when the member is cut
    // off from its cluster.
    ...(isHealthyLocalStore ? [] : wrap(sourceLine(response, nowMs), '')),
    ...configErrors.flatMap((error) => wrap(`config error: ${error}`, '')),
    ...staleListLines(response, connection),
    ...causes
      .flatMap((cause) => [cause, ...cause.consequences])
      .flatMap(({ occurrences, steps }) => rowLines(occurrences, steps, connection, warningLines)),
    ...rows
      .filter((row) => !hasProblem(row))
      .flatMap((row) => rowLines([row], row.status?.reason?.steps ?? [], connection, warningLines)),
    ...problemLines(others, connection),
    ...wrap(unlistedFilesNote(response), ''),
    ...wrap(hiddenHooksNote(response), ''),
    ...warnings.flatMap((warning) => wrap(`warning: ${warning}`, '')),
    ...(response.note === undefined ? [] : wrap(`note: ${response.note}`, '')),
  ]);
}

/** Equal files may differ only in their revisions, their countdowns, their own paths, and the times of one failure. */
function groupFiles(files: readonly ResourceStatus[], nowMs: number): readonly EqualFiles[] {
  return groupEqualFiles(files, (file) => {
    const { reason, warnings = [] } = file.status ?? {};
    const texts = [
      stateName(file.status),
      describeProgress([file], nowMs).replace(/(?<=rev |wanted )\d+|\d+ s$/g, ''),
      reason && [withoutVolatile(reason.message), reason.steps],
      warnings.map(({ message, steps }) => [message, steps]),
    ];
    return JSON.stringify(texts).replaceAll(file.dest, '');
  });
}

function nameOf(files: EqualFiles): string {
  return files.length === 1 ? shortenPath(files[0].dest) : plural(files.length, 'file');
}

function fileRow(files: EqualFiles, width: number, indicators: Indicators, nowMs: number): Row {
  const [{ dest, status, cause, lines }] = files;
  const label = `${indicators[stateName(status)]} ${padToWidth(nameOf(files), width)}`;
  const paths = files.map((file) => shortenPath(file.dest));
  const names = isProblem(stateName(status))
    ? truncatedList(paths, MAX_NAMED_PROBLEMS)
    : abbreviateList(paths);
  const change = cause === undefined ? '' : describeCause(cause, lines, nowMs);
  const heading = [
    ...labeled(label, describeProgress(files, nowMs)),
    ...(files.length === 1 ? [] : wrap(`${names} (--all lists each)`, INDENT)),
  ];
  return { dest, names: paths, status, heading, change };
}

/** Returns a function that gives the warnings of a row. Each is printed once, and names the other rows that have it. */
function warningPrinter(rows: readonly Row[], connection: ConnectionContext): (row: Row) => string[] {
  const all = rows.flatMap((row) =>
    (row.status?.warnings ?? []).map((reason) => ({ ...row, reason, state: 'warning' as const, host: '' })),
  );
  const unprinted = Map.groupBy(all, ({ reason }) => reason.message);
  // A file that has failed by itself has its service's problem as a warning. The other files have the steps for it.
  const reasons = new Set(rows.map(({ status }) => status?.reason?.message));
  return (row) =>
    (row.status?.warnings ?? []).flatMap((warning) => {
      const same = unprinted.get(warning.message);
      if (same === undefined) return [];
      unprinted.delete(warning.message);
      const others = same.flatMap(({ dest, names }) => (dest === row.dest ? [] : names));
      const causes = reasons.has(warning.message) ? [] : groupByCause(same);
      return [
        ...wrap(`${warningLabel(warning)}: ${warning.message}`, INDENT),
        ...(others.length === 0
          ? []
          : wrap(`the same for ${truncatedList(others, MAX_NAMED_PROBLEMS)}`, INDENT)),
        ...stepLines(
          causes.flatMap(({ steps }) => steps),
          connection,
        ),
      ];
    });
}

/** Rows that have the same reason. The first one has the explanation, so that it isn't hidden below hundreds of files. */
function rowLines(
  [first, ...others]: readonly [Row, ...Row[]],
  steps: readonly Step[],
  connection: ConnectionContext,
  warningLines: (row: Row) => string[],
): string[] {
  return [
    ...first.heading,
    ...wrap(shortenPathsIn(first.status?.reason?.message ?? ''), INDENT),
    ...wrap(first.change, INDENT),
    ...stepLines(mainSteps(steps), connection),
    ...warningLines(first),
    ...others.flatMap((row) => [...row.heading, `${INDENT}for the same reason`, ...warningLines(row)]),
  ];
}

function hookRow({ name, status, backlog }: HookStatus, indicators: Indicators, nowMs: number): Row {
  const retryInSeconds = Math.max(1, Math.ceil(((status?.retryAt ?? 0) - nowMs) / 1000));
  const progress = [
    status?.reason?.isOptional ? 'optional, ' : '',
    `rev ${status?.appliedRevision ?? 0}`,
    backlog > 0 ? `, ${plural(backlog, 'change')} to deliver` : '',
    status?.retryAt ? `; retry in ${retryInSeconds} s` : '',
  ];
  const state = status?.reason === undefined ? stateName(status) : problemOf(name, status).state;
  const heading = labeled(`${indicators[state]} hook ${name}`, progress.join(''));
  return { dest: name, names: [name], status, heading, change: '' };
}

function hiddenHooksNote({ hiddenHooks }: RenderStatusResponse): string {
  return hiddenHooks === 0
    ? ''
    : `${plural(hiddenHooks, 'hook')} not shown: this user may not read all of their keys`;
}

/** Describes how far a file has come, such as `rev 3, wanted 4; retry in 1 s`. */
function describeProgress(files: EqualFiles, nowMs: number): string {
  const [resource] = files;
  const { status, wantedRevision, reloadDue, service } = resource;
  const appliedRevision = status?.appliedRevision ?? 0;
  const isBehind = stateName(status) !== 'up_to_date' && appliedRevision < wantedRevision;
  const parts = [
    appliedRevision === 0
      ? 'not written'
      : `rev ${rangeOf(files.map((file) => file.status?.appliedRevision ?? 0))}`,
    ...(isBehind ? [`wanted ${rangeOf(files.map((file) => file.wantedRevision))}`] : []),
    ...(reloadDue ? ['not reloaded'] : []),
    ...(resource.loaded ? [describeLoad(service?.name)] : []),
  ].join(', ');
  const next = describeNextStep(resource, nowMs);
  return next === '' ? parts : `${parts}; ${next}`;
}

/** Such as `3`, or `3 to 7`. */
function rangeOf(numbers: readonly number[]): string {
  const sorted = numbers.toSorted((a, b) => a - b);
  return [...new Set([sorted[0], sorted.at(-1)])].join(' to ');
}

/** A command that has been running for this long may hang. */
const LONG_COMMAND_MS = 2_000;

const COMMAND_NAMES: Readonly<Partial<Record<RunningCommand_Kind, string>>> = {
  [RunningCommand_Kind.CHECK]: 'check_cmd',
  [RunningCommand_Kind.VERIFY]: 'verify_cmd',
  [RunningCommand_Kind.RELOAD]: 'reload_cmd',
  [RunningCommand_Kind.SERVICE]: 'reload',
};

/** Describes a command that runs for long, or else the next attempt, such as `retry in 4 s`. Empty if there is neither. */
export function describeNextStep(
  { status, running, reloadDue }: Pick<ResourceStatus, 'status' | 'running' | 'reloadDue'>,
  nowMs: number,
): string {
  const seconds = (ms: number): string => `${Math.max(1, Math.ceil(ms / 1000))} s`;
  if (running !== undefined && running.durationMs >= LONG_COMMAND_MS)
    return `${COMMAND_NAMES[running.kind] ?? 'a command'} running for ${seconds(running.durationMs)}`;
  if (status === undefined || status.retryAt === 0) return '';
  const step = stateName(status) !== 'pending' ? 'retry' : reloadDue ? 'reload' : 'write';
  return `${step} in ${seconds(status.retryAt - nowMs)}`;
}

/** Explains why no file is listed, or how many are hidden from this user. Empty if all files are listed. */
export function unlistedFilesNote(response: RenderStatusResponse): string {
  const { resources, hidden, hooks, configErrors, configErrorCount } = response;
  if (hidden === 0) {
    if (resources.length + hooks.length + configErrors.length > 0) return '';
    return configErrorCount === 0
      ? `no file to render: ${response.resourceDirectory ?? 'conf.d'} has no resource, or no key matches a for_each`
      : 'conf.d or a template has an error, which this user may not see';
  }
  const files = hidden === 1 ? '1 file is' : `${hidden} files are`;
  return `${files} not shown: this user may not read all keys that the templates may see`;
}

/** confetd knows which files nginx and HAProxy read. Another service may reload without reading the file. */
export function hasKnownFiles(service: string | undefined): boolean {
  return service === 'nginx' || service === 'haproxy';
}

function describeLoad(service: string | undefined): string {
  return hasKnownFiles(service) ? `loaded by ${service}` : `${service} has reloaded`;
}

/** Names who changed a key, such as `alice`; empty if the source doesn't say. */
export function describeAuthor({ changedBy, deleted }: ChangedKey): string {
  if (changedBy === undefined) return '';
  return `${authorText(changedBy)}${changedBy.isInternal && deleted ? ' (lease ended)' : ''}`;
}

/** Describes who changed what, such as `changed 12s ago: /a by alice, /b and 3 more (+2 -1 lines)`. */
function describeCause(
  { at, count, keys, revision }: RenderCause,
  lines: LineCounts | undefined,
  nowMs: number,
): string {
  const shown = keys.slice(0, MAX_KEYS).map((change) => {
    const author = describeAuthor(change);
    return `${change.deleted ? 'delete ' : ''}${change.key}${author === '' ? '' : ` by ${author}`}`;
  });
  const more = count - shown.length;
  // If the change couldn't be rendered, the lines are those of an earlier one.
  const size =
    lines === undefined || lines.revision < revision ? '' : ` (+${lines.added} -${lines.removed} lines)`;
  const when = at === 0 ? '' : ` ${formatAge(at, nowMs)} ago`;
  return `changed${when}: ${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}${size}`;
}

/**
 * Describes the backend that the keys come from, such as `source etcdv3 at revision 57, seen 12s ago: lost since
 * 2026-11-21T12:00:00Z (3m2s): h:2379: connection refused`.
 */
export function sourceLine(response: RenderStatusResponse, nowMs: number): string {
  const { source, sourceRevision, sourceRevisionAt, sourceState, sourceSince, sourceWhere, sourceError } =
    response;
  const seen = sourceRevisionAt === 0 ? '' : `, seen ${formatAge(sourceRevisionAt, nowMs)} ago`;
  const at = `source ${source} at revision ${sourceRevision}${seen}`;
  const since = `since ${formatTimestamp(sourceSince)} (${formatAge(sourceSince, nowMs)})`;
  switch (sourceState) {
    case '':
      return at;
    case 'idle':
      return `source ${source}: ${response.hooks.length === 0 ? 'no keys are needed' : 'used by hooks'}`;
    case 'connected':
      return `${at}: connected to ${sourceWhere}`;
    case 'lost':
      return `${at}: lost ${since}: ${oneLine(sourceError)}`;
    default:
      return `${at}: ${sourceState} ${since}`;
  }
}
