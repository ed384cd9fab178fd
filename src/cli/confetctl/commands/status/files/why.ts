import { resolve } from 'node:path';
import { groupByCause } from '../../../../../fleet/index.js';
import type { Clock } from '../../../../../lib/io/index.js';
import {
  type GoJson,
  type GoJsonObject,
  oneLine,
  plural,
  printableLine,
} from '../../../../../lib/text/index.js';
import {
  type CommandStatus,
  type HookStatus,
  type Reason,
  type RenderCause,
  type RenderReconcile,
  RenderReconcile_Trigger,
  RenderService,
  type RenderStatusResponse,
  type RenderWhyResponse,
  type ResourceStatus,
  type ServiceStatus,
  ServiceStatus_Result,
  type ServiceStep,
  ServiceStep_Kind,
} from '../../../../../proto/generated/render.js';
import { describeTrigger, stateName, stateText, warningLabel } from '../../../../../proto/index.js';
import { snakeCase } from '../../../../output/json-line.js';
import { formatAge, formatTimestamp, formatTook } from '../../../../output/time.js';
import { hookJson } from '../../../files/hooks.js';
import { commandJson, enumJson, reasonJson, serviceJson, statusJson, timeJson } from '../../../files/json.js';
import { occurrenceOf } from '../../../files/problems.js';
import { type ConnectionContext, stepLines } from '../../../invocation/suggestions.js';
import type { AskedDaemon } from '../hosts/overview.js';
import { describeAuthor, describeNextStep, hasKnownFiles, sourceLine } from './status-text.js';

/** Explains one file or hook of a daemon. */
export async function explain(
  { client, status, connection }: AskedDaemon,
  name: string,
  { limit, reveal, isJson }: { readonly limit: number; readonly reveal: boolean; readonly isJson: boolean },
  clock: Clock,
): Promise<string | GoJsonObject> {
  const withSource = (output: string | GoJsonObject) => withLostSource(output, status, clock.wallMs());
  const ask = (dest: string) =>
    client.call(RenderService.why, { dest, resource: name, limit, reveal, texts: false }, 'read');
  const found = status.hooks.find((hook) => hook.name === name);
  if (found !== undefined) {
    const hook = reveal ? { ...found, lastOutput: (await ask('')).hookOutput } : found;
    return withSource(isJson ? hookWhyJson(hook) : hookText(hook, clock.wallMs(), connection));
  }
  const response = { ...(await ask(resolve(name))), ...(!reveal && { diff: '' }) };
  return withSource(isJson ? whyJson(response) : whyText(response, clock.wallMs(), connection));
}

/** The file or hook to begin with. Undefined if none has a problem or a warning, or if a lost source overshadows them. */
export function mostSevere({ resources, hooks, sourceState }: RenderStatusResponse): string | undefined {
  const occurrences = [...resources, ...hooks.map(({ name, status }) => ({ dest: name, status }))]
    .filter(({ status }) => (status?.reason ?? status?.warnings[0]) !== undefined)
    .map(({ dest, status }) => occurrenceOf(dest, status));
  return sourceState === 'lost' ? undefined : groupByCause(occurrences)[0]?.occurrences[0].dest;
}

/** A lost source comes first, because a file or hook is then up to date only with the last keys that were seen. */
function withLostSource(
  output: string | GoJsonObject,
  status: RenderStatusResponse,
  nowMs: number,
): string | GoJsonObject {
  if (status.sourceState !== 'lost') return output;
  return typeof output === 'string'
    ? `${printableLine(sourceLine(status, nowMs))}\n${output}`
    : { ...snakeCase(status, 'sourceState', 'sourceError'), ...output };
}

function hookWhyJson(hook: HookStatus): GoJsonObject {
  return {
    ...hookJson(hook),
    subtrees: hook.subtrees,
    patterns: hook.patterns,
    last_run: commandJson(hook.lastRun),
    last_output: hook.lastOutput,
  };
}

/** Formats the text output: a paragraph for the file, one for its last render, and one for each kind of dependency. */
function whyText(response: RenderWhyResponse, nowMs: number, connection: ConnectionContext): string {
  return [
    overviewLines(response, nowMs, connection),
    historyLines(response, nowMs),
    dependencyLines(response),
    diffLines(response),
  ]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((line) => `${printableLine(line)}\n`).join(''))
    .join('\n');
}

function diffLines({ diff }: RenderWhyResponse): string[] {
  return diff === '' ? [] : diff.trimEnd().split('\n');
}

function hookText(hook: HookStatus, nowMs: number, connection: ConnectionContext): string {
  const { name, subtrees, patterns, backlog, runs, failures } = hook;
  return [
    ...stateLines(`hook ${name}`, { ...hook, running: undefined, reloadDue: false }, nowMs, connection),
    field('keys', (patterns.length > 0 ? patterns : subtrees).map((entry) => entry || '/').join(', ')),
    ...(backlog > 0 ? [field('backlog', `${plural(backlog, 'change')} to deliver`)] : []),
    field('runs', `${runs} on this host since the renderer started, of which ${failures} failed`),
    ...lastRunLines(hook, nowMs),
  ]
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

function lastRunLines({ lastRun, lastOutput }: HookStatus, nowMs: number): string[] {
  if (lastRun === undefined) return [];
  const { outcome, revision, at, durationMs } = lastRun;
  const when = `${formatAge(at, nowMs)} ago, took ${formatTook(durationMs)}`;
  const output = lastOutput === '' ? [] : lastOutput.split('\n');
  return [
    field('last run', `${oneLine(outcome)}, at revision ${revision}, ${when}`),
    ...output.map((line, index) => field(index === 0 ? 'output' : '', line)),
  ];
}

/** The state of a file or a hook, why it is in it, and what happens next. */
function stateLines(
  subject: string,
  progress: Pick<ResourceStatus, 'status' | 'wantedRevision' | 'running' | 'reloadDue'>,
  nowMs: number,
  connection: ConnectionContext,
): string[] {
  const { status, wantedRevision } = progress;
  const { reason, warnings = [], appliedRevision = 0 } = status ?? {};
  const revisions =
    appliedRevision < wantedRevision
      ? `; it has revision ${appliedRevision}, the keys are at ${wantedRevision}`
      : ` at revision ${appliedRevision}`;
  const next = describeNextStep(progress, nowMs);
  const reasonLines = (label: string, { message, code, steps }: Reason): string[] => [
    field(label, `${oneLine(message)} (${code})`),
    ...stepLines(steps, connection, '').map((line, index) => field(index === 0 ? 'to do' : '', line)),
  ];
  return [
    `${subject}: ${stateText(stateName(status))}${appliedRevision === 0 ? '' : revisions}`,
    ...(reason === undefined ? [] : reasonLines('because', reason)),
    ...(next === '' ? [] : [field('next', next)]),
    ...warnings.flatMap((warning) => reasonLines(warningLabel(warning), warning)),
  ];
}

function overviewLines(response: RenderWhyResponse, nowMs: number, connection: ConnectionContext): string[] {
  const { status: resource, file, line, templateFiles, item } = response;
  if (resource === undefined) return [];
  const { name, dest } = resource;
  const [template = resource.src, ...partials] = templateFiles;
  return [
    ...stateLines(dest, resource, nowMs, connection),
    field('resource', `${name} (${file}:${line})`),
    ...(item === '' ? [] : [field('item', item)]),
    ...(resource.sensitive
      ? [field('sensitive', 'its content and the output of its commands are shown only with --reveal')]
      : []),
    field('template', template),
    ...partials.map((path) => field('', path)),
  ];
}

/**
 * Describes the last changes, the reconcile (render, check, swap, reload) that they
 * caused, its result, and later reconciles.
 */
function historyLines(response: RenderWhyResponse, nowMs: number): string[] {
  const { status, cause, caused, newest, reconciles } = response;
  const lines: string[] = [];
  const shownError = status?.status?.reason?.message ?? '';
  const attempts = attemptsByRevision(response, nowMs);
  const revision = (caused ?? reconciles[0])?.revision ?? 0;
  if (cause !== undefined) {
    lines.push(`last change: revision ${cause.revision}, ${formatTimeAndAge(cause.at, nowMs)}`);
    lines.push(...changedKeyLines(cause));
  } else if (caused !== undefined) {
    lines.push('last change: an edit of the template or the resource');
  } else {
    lines.push('no change has caused a render since the renderer started');
    if (newest !== undefined && newest.revision > 0)
      lines.push(field('newest key', `${newest.key}  revision ${newest.revision}`));
  }
  if (caused !== undefined) lines.push(field('then', describeReconcile(caused, shownError, nowMs)));
  // If a change fails before its commands run, the recorded results still belong to an earlier revision.
  lines.push(...(attempts.get(revision) ?? []));
  for (const [earlier, attemptLines] of [...attempts].sort(([a], [b]) => b - a))
    if (earlier !== revision)
      lines.push(`before that${earlier === 0 ? '' : `, at revision ${earlier}`}:`, ...attemptLines);
  if (reconciles.length > 0) lines.push('last attempts to update the file, the newest first:');
  for (const reconcile of reconciles) lines.push(`  ${describeReconcile(reconcile, shownError, nowMs)}`);
  return lines;
}

/** Groups the results of the commands and of the service by the revision of the file. */
function attemptsByRevision({ status, verify }: RenderWhyResponse, nowMs: number): Map<number, string[]> {
  const attempts = new Map<number, string[]>();
  const add = (revision: number, ...lines: readonly string[]): void => {
    attempts.set(revision, [...(attempts.get(revision) ?? []), ...lines]);
  };
  const { check, reload, service, lines } = status ?? {};
  if (lines !== undefined)
    add(lines.revision, field('lines', `${lines.added} added, ${lines.removed} removed`));
  const commands: readonly (readonly [string, CommandStatus | undefined])[] = [
    ['check', check],
    ['verify', verify],
    // For a service, its steps below include the reload.
    ['reload', service === undefined ? reload : undefined],
  ];
  for (const [name, record] of commands) {
    if (record === undefined || record.at === 0) continue;
    const { command, outcome, at, durationMs, revision } = record;
    const result = command === '' ? outcome : `${command.replace(/ "\$@"$/, '')}: ${outcome}`;
    add(
      revision,
      field(name, `${oneLine(result)}, ${formatAge(at, nowMs)} ago, took ${formatTook(durationMs)}`),
    );
  }
  const isUnused = status?.status?.warnings.some(({ code }) => code === 'NotIncluded') === true;
  if (service !== undefined) add(service.revision, ...serviceLines(service, isUnused, nowMs));
  return attempts;
}

const OUTCOMES: Readonly<Partial<Record<ServiceStatus_Result, string>>> = {
  [ServiceStatus_Result.REJECTED]: 'did not take the file',
  [ServiceStatus_Result.RESTART_REQUIRED]: 'does not run with the file',
  [ServiceStatus_Result.NOT_RUNNING]: 'was not running',
};

/** Describes what a service did with the new file, and with the previous one if that was restored. */
function serviceLines(
  { name, at, result, reason, output, steps, restored }: ServiceStatus,
  isUnused: boolean,
  nowMs: number,
): string[] {
  const describeOutcome = (outcome: ServiceStatus_Result): string => {
    if (outcome !== ServiceStatus_Result.ACTIVE)
      return OUTCOMES[outcome] ?? 'does not show whether it uses the file';
    if (isUnused) return 'runs without the file';
    return hasKnownFiles(name) ? 'uses the file' : 'has reloaded';
  };
  return [
    field(name, `${describeOutcome(result)}, ${formatAge(at, nowMs)} ago: ${oneLine(reason)}`),
    ...serviceStepLines(steps),
    ...(output === ''
      ? []
      : output.split('\n').map((line, index) => field(index === 0 ? 'output' : '', line))),
    ...(restored === undefined
      ? []
      : [
          field('restored', `${name} ${describeOutcome(restored.result)}: ${oneLine(restored.reason)}`),
          ...serviceStepLines(restored.steps),
        ]),
  ];
}

function serviceStepLines(steps: readonly ServiceStep[]): string[] {
  return steps.map(({ kind, ok, text, durationMs }) =>
    field(
      `  ${enumJson(ServiceStep_Kind, kind)}`,
      `${oneLine(text)}${ok ? '' : ' (failed)'}, took ${formatTook(durationMs)}`,
    ),
  );
}

function changedKeyLines({ count, keys }: RenderCause): string[] {
  const lines = keys.map((change) => {
    const { key, revision, deleted, changedAt } = change;
    const author = describeAuthor(change);
    const at = revision === 0 ? '' : `  revision ${revision}`;
    const by = author === '' ? '' : `, by ${author} at ${formatTimestamp(changedAt)}`;
    return field(deleted ? 'delete' : 'put', `${key}${at}${by}`);
  });
  const more = count - keys.length;
  return more > 0 ? [...lines, field('', `and ${more} more`)] : lines;
}

/**
 * Describes a reconcile, such as `written at revision 7, 3m2s ago, took 1.7 ms (keys changed)`. Its reason is omitted if it
 * equals `shownError`, which the overview already shows.
 */
function describeReconcile(reconcile: RenderReconcile, shownError: string, nowMs: number): string {
  const at = reconcile.revision === 0 ? '' : ` at revision ${reconcile.revision}`;
  const times = reconcile.times > 1 ? `, ${reconcile.times} times` : '';
  const message = reconcile.problem?.message ?? '';
  const reason = message === '' || message === shownError ? '' : `: ${oneLine(message)}`;
  const trigger = describeTrigger(reconcile.startedBy);
  const state = stateName(reconcile);
  return `${reconcile.written && state === 'up_to_date' ? 'written' : stateText(state)}${at}, ${formatAge(reconcile.at, nowMs)} ago, took ${formatTook(reconcile.durationMs)} (${trigger}${times})${reason}`;
}

function dependencyLines(response: RenderWhyResponse): string[] {
  const { known, subtrees, keys, globs, directories, others, hasRevisions } = response;
  const flags = response.sensitive ? '--limit, --reveal' : '--limit';
  const revision = (value: number): string => (value === 0 || !hasRevisions ? '' : `  revision ${value}`);
  if (!known)
    return [
      `not rendered yet: every key of ${subtrees.map((subtree) => (subtree.endsWith('//') ? `${subtree.slice(0, -2)}*` : `${subtree}/`)).join(', ')} counts`,
    ];
  return [
    ...section('keys', flags, keys, ({ key, exists, revision: at }) =>
      exists ? `${key}${revision(at)}` : `${key}  doesn't exist`,
    ),
    ...section(
      'key patterns',
      flags,
      globs,
      ({ glob, matches, revision: at }) =>
        `${glob}  ${plural(matches, 'key')}${at === 0 || !hasRevisions ? '' : `, the newest of revision ${at}`}`,
    ),
    ...section(
      'directories',
      flags,
      directories,
      ({ directory, names }) => `${directory}  ${plural(names, 'name')}`,
    ),
    ...section('besides keys', flags, others, ({ kind, name, state }) =>
      [kind === 'file-exists' ? 'file' : kind, name, ` ${oneLine(state)}`]
        .filter((word) => word !== '')
        .join(' '),
    ),
  ];
}

function section<T>(
  name: string,
  flags: string,
  list: { readonly count: number; readonly list: readonly T[] } | undefined,
  format: (item: T) => string,
): string[] {
  if (list === undefined || list.count === 0) return [];
  const more = list.count - list.list.length;
  const rest = more > 0 ? [`  and ${more} more (${flags})`] : [];
  return [`${name}: ${list.count}`, ...list.list.map((item) => `  ${format(item)}`), ...rest];
}

/** Formats the JSON output: times are in RFC 3339, and names match the fields of the request. */
function whyJson(response: RenderWhyResponse): GoJsonObject {
  const { status, cause, caused, newest } = response;
  return {
    dest: status?.dest,
    resource: status?.name,
    ...snakeCase(response, 'file', 'line'),
    template: response.templateFiles[0],
    template_files: response.templateFiles,
    item: response.item === '' ? null : response.item,
    ...statusJson(status?.status),
    ...(status && snakeCase(status, 'wantedRevision', 'reloadDue')),
    ...snakeCase(response, 'sensitive', 'known', 'subtrees'),
    keys: listJson(response.keys, (item) => snakeCase(item, 'key', 'exists', 'revision')),
    globs: listJson(response.globs, (item) => snakeCase(item, 'glob', 'matches', 'revision')),
    directories: listJson(response.directories, (item) => snakeCase(item, 'directory', 'names')),
    others: listJson(response.others, (item) => snakeCase(item, 'kind', 'name', 'state')),
    newest: newest === undefined ? null : snakeCase(newest, 'key', 'revision'),
    cause:
      cause === undefined
        ? null
        : {
            revision: cause.revision,
            at: timeJson(cause.at),
            count: cause.count,
            keys: cause.keys.map((change) => ({
              ...snakeCase(change, 'key', 'revision'),
              type: change.deleted ? 'delete' : 'put',
              author: describeAuthor(change) || null,
              changed_at: timeJson(change.changedAt),
            })),
          },
    caused: caused === undefined ? null : reconcileJson(caused),
    reconciles: response.reconciles.map(reconcileJson),
    check: commandJson(status?.check),
    verify: commandJson(response.verify),
    reload: commandJson(status?.reload),
    service: serviceJson(status?.service),
    lines: status?.lines === undefined ? null : { ...status.lines },
    ...(response.diff === '' ? {} : { diff: response.diff }),
  };
}

function listJson<T>(
  page: { readonly count: number; readonly list: readonly T[] } | undefined,
  json: (item: T) => GoJson,
): GoJson {
  return { count: page?.count ?? 0, list: (page?.list ?? []).map(json) };
}

function reconcileJson(reconcile: RenderReconcile): GoJson {
  return {
    at: timeJson(reconcile.at),
    trigger: enumJson(RenderReconcile_Trigger, reconcile.startedBy),
    state: stateName(reconcile),
    reason: reasonJson(reconcile.problem),
    ...snakeCase(reconcile, 'written', 'durationMs', 'revision', 'times'),
  };
}

function field(name: string, value: string): string {
  return `  ${name.padEnd(10)}  ${value}`;
}

function formatTimeAndAge(unixMs: number, nowMs: number): string {
  return `${formatTimestamp(unixMs)} (${formatAge(unixMs, nowMs)} ago)`;
}
