/** The explanation of a file or a hook as text. */
import { oneLine, plural, printableLines } from '../../../../../lib/text/index.ts';
import {
  type HookStatus,
  type Reason,
  type RenderWhyResponse,
  RenderWhyResponse_DiffOutcome,
  type ResourceStatus,
} from '../../../../../proto/generated/render.ts';
import { stateName, stateText, warningLabel } from '../../../../../proto/index.ts';
import { enumJson } from '../../../files/json.ts';
import { type ConnectionContext, stepLines } from '../../../invocation/suggestions.ts';
import { describeNextStep } from '../files/status-text.ts';
import { dependencyLines } from './dependencies.ts';
import { historyLines } from './history.ts';
import { field, fieldLines, outputLines, timing } from './layout.ts';

/** A paragraph for the file, one for its last render, and one for each kind of dependency. */
export function fileText(response: RenderWhyResponse, nowMs: number, connection: ConnectionContext): string {
  return [
    overviewLines(response, nowMs, connection),
    historyLines(response, nowMs),
    dependencyLines(response),
    editLines(response),
    diffLines(response),
  ]
    .filter((lines) => lines.length > 0)
    .map(printableLines)
    .join('\n');
}

function editLines({ edit, sensitive }: RenderWhyResponse): string[] {
  if (edit === undefined) return [];
  if (edit !== '')
    return ['edit by hand (- what confetd would write, + what is on disk):', ...edit.trimEnd().split('\n')];
  return [
    `the edit by hand is shown only if it is text, and only to root on the file's host${sensitive ? ', with --reveal' : ''}`,
  ];
}

function diffLines({ diff, diffOutcome, diffRevision, renderProblem }: RenderWhyResponse): string[] {
  if (renderProblem) return ['without the pause, the file would fail:', ...renderProblem.message.split('\n')];
  if (diff === '') return [];
  // An older daemon doesn't say what has become of the change.
  const outcome = diffOutcome ? enumJson(RenderWhyResponse_DiffOutcome, diffOutcome) : 'last';
  const revision = diffRevision === 0 ? '' : `, at revision ${diffRevision}`;
  return [`${outcome} change of the file${revision}:`, ...diff.trimEnd().split('\n')];
}

export function hookText(hook: HookStatus, nowMs: number, connection: ConnectionContext): string {
  const { name, subtrees, patterns, backlog, runs, failures } = hook;
  return printableLines([
    ...stateLines(`hook ${name}`, { ...hook, running: undefined, reloadDue: false }, nowMs, connection),
    field('keys', (patterns.length > 0 ? patterns : subtrees).map((entry) => entry || '/').join(', ')),
    ...(backlog > 0 ? [field('backlog', `${plural(backlog, 'change')} to deliver`)] : []),
    field('runs', `${runs} on this host since the renderer started, of which ${failures} failed`),
    ...lastRunLines(hook, nowMs),
  ]);
}

function lastRunLines({ lastRun, lastOutput }: HookStatus, nowMs: number): string[] {
  if (lastRun === undefined) return [];
  const result = `${oneLine(lastRun.outcome)}, at revision ${lastRun.revision}, ${timing(lastRun, nowMs)}`;
  return [field('last run', result), ...outputLines(lastOutput)];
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
  const next = describeNextStep(progress, nowMs);
  const reasonLines = (label: string, { message, code, steps }: Reason): string[] => [
    field(label, `${oneLine(message)} (${code})`),
    ...fieldLines('to do', stepLines(steps, connection, '')),
  ];
  return [
    `${subject}: ${stateText(stateName(status))}${describeRevisions(appliedRevision, wantedRevision)}`,
    ...(reason === undefined ? [] : reasonLines('because', reason)),
    ...(next === '' ? [] : [field('next', next)]),
    ...warnings.flatMap((warning) => reasonLines(warningLabel(warning), warning)),
  ];
}

function describeRevisions(applied: number, wanted: number): string {
  if (applied === 0) return '';
  return applied < wanted
    ? `; it has revision ${applied}, the keys are at ${wanted}`
    : ` at revision ${applied}`;
}

function overviewLines(response: RenderWhyResponse, nowMs: number, connection: ConnectionContext): string[] {
  const { status: resource, file, line, templateFiles, item, syntax, syntaxReason } = response;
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
    ...fieldLines('template', [template, ...partials]),
    ...(syntax === '' ? [] : [field('syntax', `${syntax}, because ${syntaxReason}`)]),
  ];
}
