import type { GoJson } from '../../../lib/text/index.js';
import { printableLine, TRIGGER_TEXT } from '../../../lib/text/index.js';
import type {
  CommandStatus,
  RenderCause,
  RenderPass,
  RenderWhyResponse,
  ServiceStatus,
  ServiceStep,
} from '../../../proto/generated/render.js';
import { jsonLine, snakeCase } from '../../output/json-line.js';
import { ago, commandJson, instant, oneLine, serviceJson, timeJson } from './words.js';

/** Text output: a paragraph for the file, one for its last render, and one for each kind of dependency. */
export function whyText(response: RenderWhyResponse, nowMs: number): string {
  return [about(response), historyLines(response, nowMs), dependencies(response), diffLines(response)]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((line) => `${printableLine(line)}\n`).join(''))
    .join('\n');
}

function diffLines({ diff }: RenderWhyResponse): string[] {
  return diff === '' ? [] : diff.trimEnd().split('\n');
}

const STATES: Readonly<Record<string, string>> = { in_sync: 'in sync' };

function about({ status, file, line, templateFiles, item }: RenderWhyResponse): string[] {
  if (status === undefined) return [];
  const { name, dest, state, appliedRevision, wantedRevision, pending, lastError, warning } = status;
  const [template = status.src, ...partials] = templateFiles;
  const at = appliedRevision === 0 ? '' : ` at revision ${appliedRevision}`;
  return [
    `${dest}: ${STATES[state] ?? state}${at}${at !== '' && appliedRevision < wantedRevision ? `, the keys are at ${wantedRevision}` : ''}`,
    ...(lastError === '' ? [] : [field('because', oneLine(lastError))]),
    ...(pending === '' ? [] : [field('to do', pending)]),
    ...(warning === '' ? [] : [field('warning', oneLine(warning))]),
    field('resource', `${name} (${file}:${line})`),
    ...(item === '' ? [] : [field('item', item)]),
    ...(status.sensitive
      ? [field('sensitive', 'its content and the output of its commands are shown only with --reveal')]
      : []),
    field('template', template),
    ...partials.map((path) => field('', path)),
  ];
}

/** Describes the last changes, the render pass that they caused, what became of the file, and later passes. */
function historyLines(response: RenderWhyResponse, nowMs: number): string[] {
  const { status, cause, caused, newest, passes } = response;
  const lines: string[] = [];
  const known = status?.lastError ?? '';
  const attempts = attemptsOf(response, nowMs);
  const revision = (caused ?? passes[0])?.revision ?? 0;
  if (cause !== undefined) {
    lines.push(`last change: revision ${cause.revision}, ${when(cause.at, nowMs)}`);
    lines.push(...changed(cause));
    if (caused !== undefined) lines.push(field('then', passWords(caused, known, nowMs)));
  } else {
    lines.push('no change has caused a render since the renderer started');
    if (newest !== undefined && newest.revision > 0)
      lines.push(field('newest key', `${newest.key}  revision ${newest.revision}`));
  }
  // A change that fails early leaves the results of an earlier one.
  lines.push(...(attempts.get(revision) ?? []));
  for (const [earlier, own] of [...attempts].sort(([a], [b]) => b - a))
    if (earlier !== revision)
      lines.push(`before that${earlier === 0 ? '' : `, at revision ${earlier}`}:`, ...own);
  if (passes.length > 0) lines.push('last passes, the newest first:');
  for (const pass of passes) lines.push(`  ${passWords(pass, known, nowMs)}`);
  return lines;
}

/** What the commands and the service have said, by the revision of the file. */
function attemptsOf({ status, verify }: RenderWhyResponse, nowMs: number): Map<number, string[]> {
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
    // The steps of a service say more.
    ['reload', service === undefined ? reload : undefined],
  ];
  for (const [name, record] of commands) {
    if (record === undefined || record.at === 0) continue;
    const { command, outcome, at, durationMs, revision } = record;
    const what = command === '' ? outcome : `${command}: ${outcome}`;
    add(revision, field(name, `${oneLine(what)}, ${ago(at, nowMs)} ago, took ${duration(durationMs)}`));
  }
  if (service !== undefined) add(service.revision, ...serviceLines(service, nowMs));
  return attempts;
}

const OUTCOMES: Readonly<Record<string, string>> = {
  active: 'uses the file',
  rejected: 'refused the file',
  stopped: 'was not running',
  unverified: 'does not show whether it uses the file',
};

/** Describes what a service did with the new file, and with the previous one if that was restored. */
function serviceLines(
  { name, at, status, reason, output, steps, restored }: ServiceStatus,
  nowMs: number,
): string[] {
  const about = (outcome: string): string => OUTCOMES[outcome] ?? outcome;
  return [
    field(name, `${about(status)}, ${ago(at, nowMs)} ago: ${oneLine(reason)}`),
    ...stepLines(steps),
    ...(output === ''
      ? []
      : output.split('\n').map((line, index) => field(index === 0 ? 'it said' : '', line))),
    ...(restored === undefined
      ? []
      : [
          field('restored', `${name} ${about(restored.status)}: ${oneLine(restored.reason)}`),
          ...stepLines(restored.steps),
        ]),
  ];
}

function stepLines(steps: readonly ServiceStep[]): string[] {
  return steps.map(({ type, ok, text, durationMs }) =>
    field(`  ${type}`, `${oneLine(text)}${ok ? '' : ' (failed)'}, took ${duration(durationMs)}`),
  );
}

function changed({ count, keys }: RenderCause): string[] {
  const lines = keys.map(({ key, revision, deleted, author, changedAt }) => {
    const at = revision === 0 ? '' : `  revision ${revision}`;
    const by = author === '' ? '' : `, by ${author} at ${instant(changedAt)}`;
    return field(deleted ? 'delete' : 'put', `${key}${at}${by}`);
  });
  const more = count - keys.length;
  return more > 0 ? [...lines, field('', `and ${more} more`)] : lines;
}

const TRIGGERS: Readonly<Record<string, string>> = TRIGGER_TEXT;

/**
 * Describes a pass, such as `written at revision 7, 3m2s ago, took 1.7 ms (keys changed)`. Its reason is omitted if it
 * is the `known` one.
 */
function passWords(pass: RenderPass, known: string, nowMs: number): string {
  const at = pass.revision === 0 ? '' : ` at revision ${pass.revision}`;
  const times = pass.times > 1 ? `, ${pass.times} times` : '';
  const why = pass.reason === '' || pass.reason === known ? '' : `: ${oneLine(pass.reason)}`;
  const trigger = TRIGGERS[pass.trigger] ?? pass.trigger;
  return `${pass.outcome}${at}, ${ago(pass.at, nowMs)} ago, took ${duration(pass.durationMs)} (${trigger}${times})${why}`;
}

function dependencies(response: RenderWhyResponse): string[] {
  const { known, subtrees, keys, globs, directories, others, hasRevisions } = response;
  const flags = response.sensitive ? '--limit, --reveal' : '--limit';
  const revision = (one: number): string => (one === 0 || !hasRevisions ? '' : `  revision ${one}`);
  if (!known)
    return [
      `not rendered yet: every key of ${subtrees.map((one) => (one.endsWith('//') ? `${one.slice(0, -2)}*` : `${one}/`)).join(', ')} counts`,
    ];
  return [
    ...section('keys', flags, keys, ({ key, exists, revision: at }) =>
      exists ? `${key}${revision(at)}` : `${key}  doesn't exist`,
    ),
    ...section(
      'globs',
      flags,
      globs,
      ({ glob, matches, revision: at }) =>
        `${glob}  ${counted(matches, 'key')}${at === 0 || !hasRevisions ? '' : `, the newest of revision ${at}`}`,
    ),
    ...section(
      'directories',
      flags,
      directories,
      ({ directory, names }) => `${directory}  ${counted(names, 'name')}`,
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
  words: (one: T) => string,
): string[] {
  if (list === undefined || list.count === 0) return [];
  const more = list.count - list.list.length;
  const rest = more > 0 ? [`  and ${more} more (${flags})`] : [];
  return [`${name}: ${list.count}`, ...list.list.map((one) => `  ${words(one)}`), ...rest];
}

/** JSON output: times are in RFC 3339, and names match the fields of the request. */
export function whyJson(response: RenderWhyResponse, _nowMs: number): string {
  const { status, cause, caused, newest } = response;
  const json: GoJson = {
    dest: status?.dest,
    resource: status?.name,
    ...snakeCase(response, 'file', 'line'),
    template: response.templateFiles[0],
    template_files: response.templateFiles,
    item: response.item === '' ? null : response.item,
    ...(status && snakeCase(status, 'state', 'appliedRevision', 'wantedRevision')),
    ...(status && snakeCase(status, 'pending', 'lastError', 'warning')),
    ...snakeCase(response, 'sensitive', 'known', 'subtrees'),
    keys: list(response.keys, (each) => snakeCase(each, 'key', 'exists', 'revision')),
    globs: list(response.globs, (each) => snakeCase(each, 'glob', 'matches', 'revision')),
    directories: list(response.directories, (each) => snakeCase(each, 'directory', 'names')),
    others: list(response.others, (each) => snakeCase(each, 'kind', 'name', 'state')),
    newest: newest === undefined ? null : snakeCase(newest, 'key', 'revision'),
    cause:
      cause === undefined
        ? null
        : {
            revision: cause.revision,
            at: timeJson(cause.at),
            count: cause.count,
            keys: cause.keys.map(({ key, revision, deleted, author, changedAt }) => ({
              key,
              revision,
              type: deleted ? 'delete' : 'put',
              author: author === '' ? null : author,
              changed_at: timeJson(changedAt),
            })),
          },
    caused: caused === undefined ? null : passJson(caused),
    passes: response.passes.map(passJson),
    check: commandJson(status?.check),
    verify: commandJson(response.verify),
    reload: commandJson(status?.reload),
    service: serviceJson(status?.service),
    lines: status?.lines === undefined ? null : { ...status.lines },
    ...(response.diff === '' ? {} : { diff: response.diff }),
  };
  return jsonLine(json);
}

function list<T>(
  one: { readonly count: number; readonly list: readonly T[] } | undefined,
  json: (each: T) => GoJson,
): GoJson {
  return { count: one?.count ?? 0, list: (one?.list ?? []).map(json) };
}

function passJson(pass: RenderPass): GoJson {
  return {
    at: timeJson(pass.at),
    ...snakeCase(pass, 'durationMs', 'trigger', 'revision', 'outcome', 'reason', 'times'),
  };
}

function field(name: string, value: string): string {
  return `  ${name.padEnd(10)}  ${value}`;
}

function when(unixMs: number, nowMs: number): string {
  return `${instant(unixMs)} (${ago(unixMs, nowMs)} ago)`;
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

function duration(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(1)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
