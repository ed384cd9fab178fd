// The status of one daemon as a table, as JSON and as fields.

import { type GoJsonObject, oneLine, printableLine } from '../../../../../lib/text/index.js';
import {
  type CommandStatus,
  type Problem,
  Reason,
  RenderStatusResponse,
  type ResourceStatus,
} from '../../../../../proto/generated/render.js';
import { stateName, stateText } from '../../../../../proto/index.js';
import type { Columns } from '../../../../output/columns.js';
import { fieldLine } from '../../../../output/fields.js';
import { snakeCase } from '../../../../output/json-line.js';
import { listTable } from '../../../../output/table.js';
import { goQuote } from '../../../../output/text.js';
import { formatAge, formatTimestamp } from '../../../../output/time.js';
import { hookJson, hookSummary } from '../../../files/hooks.js';
import { commandJson, serviceJson, statusJson, stepsJson, timeJson } from '../../../files/json.js';
import type { ConnectionContext } from '../../../invocation/suggestions.js';
import { problemLine, problemLines } from './other-problems.js';
import { staleListLines, staleListsJson } from './stale-lists.js';
import { describeNextStep, sourceLine, unlistedFilesNote } from './status-text.js';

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
    ...resources.flatMap(({ dest, status }) =>
      (status?.warnings ?? []).map(
        ({ message }) => `${printableLine(`warning: ${dest}: ${oneLine(message)}`)}\n`,
      ),
    ),
    ...response.hooks.map((hook) => `${printableLine(`hook ${oneLine(hookSummary(hook))}`)}\n`),
    ...configErrors.map((error) => `config error: ${error}\n`),
    ...[...staleListLines(response, connection), ...problemLines(others, connection)].map(
      (line) => `${printableLine(line)}\n`,
    ),
    ...warnings.map((warning) => `warning: ${warning}\n`),
  ].join('');
}

/** Without a daemon's status, the fields are empty. */
export function responseJson(response = RenderStatusResponse.fromPartial({})): GoJsonObject {
  return {
    ...snakeCase(response, 'source', 'sourceRevision'),
    source_seen: timeJson(response.sourceRevisionAt),
    source_state: response.sourceState,
    source_since: timeJson(response.sourceSince),
    ...snakeCase(response, 'sourceWhere', 'sourceError', 'configErrors', 'configErrorCount', 'warnings'),
    note: response.note,
    stale_lists: staleListsJson(response),
    daemon_problems: response.problems.map(problemJson),
    hidden_files: response.hidden || undefined,
    hidden_hooks: response.hiddenHooks || undefined,
    hooks: response.hooks.map(hookJson),
    resources: response.resources.map((resource) => ({
      ...snakeCase(resource, 'name', 'src', 'dest'),
      ...statusJson(resource.status),
      ...snakeCase(resource, 'wantedRevision', 'reloadDue'),
      check: commandJson(resource.check),
      reload: commandJson(resource.reload),
      service: serviceJson(resource.service),
      ...snakeCase(resource, 'renders', 'swaps', 'drifts'),
      ...snakeCase(resource, 'reloads', 'failedReloads'),
      swapped: timeJson(resource.swappedAt),
      failures: resource.failures,
      succeeded: timeJson(resource.succeededAt),
      ...snakeCase(resource, 'renderMs'),
    })),
  };
}

function problemJson({ subject, more, reason = Reason.fromPartial({}) }: Problem): GoJsonObject {
  const { code, severity, isError, message, steps } = reason;
  return { code, severity, is_error: isError, subject, more, message, ...stepsJson(steps) };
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
