// The status of one daemon as a table, as JSON and as fields.

import { type GoJsonObject, oneLine, printableLines } from '../../../../../lib/text/index.ts';
import {
  type CommandStatus,
  type Problem,
  Reason,
  RenderStatusResponse,
  type ResourceStatus,
} from '../../../../../proto/generated/render.ts';
import { stateName, stateText } from '../../../../../proto/index.ts';
import type { Columns } from '../../../../output/columns.ts';
import { fieldLine } from '../../../../output/fields.ts';
import { snakeCaseExcept } from '../../../../output/json-line.ts';
import { listTable } from '../../../../output/table.ts';
import { goQuote } from '../../../../output/text.ts';
import { formatAge, formatTimestamp } from '../../../../output/time.ts';
import { hookJson, hookSummary } from '../../../files/hooks.ts';
import { commandJson, serviceJson, statusJson, stepsJson, timeJson } from '../../../files/json.ts';
import type { ConnectionContext } from '../../../invocation/suggestions.ts';
import { problemLine, problemLines } from './other-problems.ts';
import { staleListLines, staleListsJson } from './stale-lists.ts';
import { describeNextStep, sourceLine, unlistedFilesNote } from './status-text.ts';

const columns = (nowMs: number): Columns<ResourceStatus> => ({
  resource: ({ name }) => name,
  dest: ({ dest }) => dest,
  state: ({ status }) => stateText(stateName(status)),
  applied: ({ status }) => String(status?.appliedRevision ?? 0),
  wanted: ({ wantedRevision }) => String(wantedRevision),
  'last check': ({ check }) => describeLastRun(check, nowMs),
  'last reload': ({ reload }) => describeLastRun(reload, nowMs),
  reason: ({ status }) => oneLine(status?.reason?.message ?? ''),
  next: (resource) => describeNextStep(resource, nowMs),
});

export function formatTable(
  response: RenderStatusResponse,
  others: readonly Problem[],
  nowMs: number,
  connection: ConnectionContext,
): string {
  const { resources, configErrors, warnings } = response;
  const note = unlistedFilesNote(response);
  return [
    `${sourceLine(response, nowMs)}\n`,
    resources.length === 0 ? '' : listTable(columns(nowMs), resources, 'left'),
    ...(note === '' ? [] : [`${note}\n`]),
    printableLines([
      ...resources.flatMap(({ dest, status }) =>
        (status?.warnings ?? []).map(({ message }) => `warning: ${dest}: ${oneLine(message)}`),
      ),
      ...response.hooks.map((hook) => `hook ${oneLine(hookSummary(hook))}`),
    ]),
    ...configErrors.map((error) => `config error: ${error}\n`),
    printableLines([...staleListLines(response, connection), ...problemLines(others, connection)]),
    ...warnings.map((warning) => `warning: ${warning}\n`),
  ].join('');
}

/** The fields of a status that only serve other commands, the metrics, the reports or the web page. */
const NOT_IN_JSON = [
  'sourceAuthError',
  'filesKnown',
  'histograms',
  'sensitiveSubtrees',
  'reportedAs',
  'skippedKeys',
  'changedRevision',
  'declared',
  'configDigest',
  'configFiles',
  'resourceDirectory',
  'servesKeys',
  'host',
  'halts',
  'controllable',
] as const;

/** Without a daemon's status, the fields are empty. */
export function responseJson(response = RenderStatusResponse.fromPartial({})): GoJsonObject {
  const {
    sourceRevisionAt,
    sourceSince,
    staleLists,
    problems,
    hidden,
    hiddenHooks,
    hooks,
    resources,
    ...others
  } = response;
  return {
    ...snakeCaseExcept(others, ...NOT_IN_JSON),
    source_seen: timeJson(sourceRevisionAt),
    source_since: timeJson(sourceSince),
    stale_lists: staleListsJson(staleLists),
    daemon_problems: problems.map(problemJson),
    hidden_files: hidden || undefined,
    hidden_hooks: hiddenHooks || undefined,
    hooks: hooks.map(hookJson),
    resources: resources.map(resourceJson),
  };
}

function resourceJson(resource: ResourceStatus): GoJsonObject {
  const { name, src, dest, status, check, reload, service, swappedAt, succeededAt, ...others } = resource;
  return {
    name,
    src,
    dest,
    ...statusJson(status),
    check: commandJson(check),
    reload: commandJson(reload),
    service: serviceJson(service),
    swapped: timeJson(swappedAt),
    succeeded: timeJson(succeededAt),
    ...snakeCaseExcept(
      others,
      'subtrees',
      'lines',
      'cause',
      'sensitive',
      'running',
      'certificateExpiresAt',
      'loaded',
    ),
  };
}

function problemJson({ reason = Reason.fromPartial({}), ...others }: Problem): GoJsonObject {
  const { code, severity, isError, message, steps } = reason;
  return {
    code,
    severity,
    is_error: isError,
    ...snakeCaseExcept(others, 'scope', 'state', 'previousFile', 'mayRead'),
    message,
    ...stepsJson(steps),
  };
}

export function formatFields(
  response: RenderStatusResponse,
  others: readonly Problem[],
  nowMs: number,
): string {
  const resources = response.resources.map(({ status, ...resource }) =>
    [
      fieldLine('Resource', goQuote(resource.name)),
      fieldLine('Src', goQuote(resource.src)),
      fieldLine('Dest', goQuote(resource.dest)),
      fieldLine('State', goQuote(stateName(status))),
      fieldLine('Reason', goQuote(status?.reason?.code ?? '')),
      fieldLine('Message', goQuote(status?.reason?.message ?? '')),
      fieldLine('AppliedRevision', status?.appliedRevision ?? 0),
      fieldLine('WantedRevision', resource.wantedRevision),
      fieldLine('LastCheck', goQuote(describeLastRun(resource.check, nowMs))),
      fieldLine('LastReload', goQuote(describeLastRun(resource.reload, nowMs))),
      fieldLine('RetryAt', goQuote(timestampOrDash(status?.retryAt ?? 0))),
      fieldLine('Renders', resource.renders),
      fieldLine('Swaps', resource.swaps),
      fieldLine('Drifts', resource.drifts),
      fieldLine('Reloads', resource.reloads),
      fieldLine('FailedReloads', resource.failedReloads),
      ...(status?.warnings ?? []).map(({ message }) => fieldLine('Warning', goQuote(message))),
      '\n',
    ].join(''),
  );
  return [
    fieldLine('Source', goQuote(response.source)),
    fieldLine('SourceRevision', response.sourceRevision),
    fieldLine('SourceSeen', goQuote(timestampOrDash(response.sourceRevisionAt))),
    fieldLine('SourceState', goQuote(response.sourceState)),
    fieldLine('SourceSince', goQuote(timestampOrDash(response.sourceSince))),
    fieldLine('SourceWhere', goQuote(response.sourceWhere)),
    fieldLine('SourceError', goQuote(response.sourceError)),
    ...response.configErrors.map((error) => fieldLine('ConfigError', goQuote(error))),
    ...response.staleLists.map(({ reason }) => fieldLine('StaleList', goQuote(reason?.message ?? ''))),
    ...others.map((problem) => fieldLine('Problem', goQuote(problemLine(problem)))),
    ...response.warnings.map((warning) => fieldLine('Warning', goQuote(warning))),
    ...response.hooks.map((hook) => fieldLine('Hook', goQuote(hookSummary(hook)))),
    '\n',
    ...resources,
  ].join('');
}

/** Describes the last run, such as `exit 0, 12s ago`; `-` if the command has never run. */
function describeLastRun(status: CommandStatus | undefined, nowMs: number): string {
  if (status === undefined || status.at === 0) return '-';
  return `${status.outcome}, ${formatAge(status.at, nowMs)} ago`;
}

function timestampOrDash(unixMs: number): string {
  return unixMs === 0 ? '-' : formatTimestamp(unixMs);
}
