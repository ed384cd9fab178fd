import { printableLine } from '../../../lib/text/index.js';
import type {
  LineCounts,
  RegistrationStatus,
  RenderCause,
  RenderStatusResponse,
  ResourceStatus,
  ServiceStatus,
} from '../../../proto/generated/render.js';
import { shownError, shownPath } from './renderer.js';
import { ago, sourceLine } from './words.js';

/** Fixed width: the text is often pasted into tickets and mails, where longer lines break in the wrong places. */
const COLUMNS = 80;
const INDENT = '    ';
/** Maximum number of changed keys that are named for a file. */
const MAX_KEYS = 3;

type Mark = 'well' | 'failed' | 'held' | 'pending';
export type Marks = Readonly<Record<Mark, string>>;

export const SIGNS: Marks = { well: '✓', failed: '✗', held: '‖', pending: '…' };
/** Used for a pipe, and for a locale that isn't UTF-8. */
export const ASCII: Marks = { well: 'ok     ', failed: 'FAILED ', held: 'HELD   ', pending: 'pending' };

/** Whether the locale allows characters beyond ASCII. */
export function isUnicode(env: Readonly<Record<string, string | undefined>>): boolean {
  return /utf-?8/i.test(env.LC_ALL || env.LC_CTYPE || env.LANG || '');
}

/** The state of each file in 80 columns: one line per file, followed by the reason if the file is out of sync. */
export function statusText(response: RenderStatusResponse, nowMs: number, marks: Marks): string {
  const { resources, configErrors, warnings, registrations, source, sourceState } = response;
  const width = Math.max(0, ...resources.map(({ dest }) => shownPath(dest).length));
  const isOwn = source === 'embedded' && (sourceState === '' || sourceState === 'connected');
  const lines = [
    // The member's own store is only mentioned when the member is cut off from its cluster.
    ...(isOwn ? [] : wrapped(sourceLine(response, nowMs), '')),
    ...resources.flatMap((resource) => aboutFile(resource, width, marks, nowMs)),
    ...wrapped(withoutStatus(response), ''),
    ...registrations.flatMap((registration) => aboutRegistration(registration, marks)),
    ...configErrors.flatMap((error) => wrapped(`config error: ${error}`, '')),
    ...warnings.flatMap((warning) => wrapped(`warning: ${warning}`, '')),
  ];
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

function aboutFile(resource: ResourceStatus, width: number, marks: Marks, nowMs: number): string[] {
  const { dest, lastError, warning, cause, lines } = resource;
  const [path, state] = [shownPath(dest), stateWords(resource)];
  const mark = marks[markOf(resource)];
  return [
    ...withText(`${mark} ${path.padEnd(width)}`, state),
    ...wrapped(shownError(reasonOf(lastError)), INDENT),
    ...wrapped(cause === undefined ? '' : causeWords(cause, lines, nowMs), INDENT),
    ...wrapped(warning === '' ? '' : `warning: ${warning}`, INDENT),
  ];
}

function aboutRegistration({ key, state, text }: RegistrationStatus, marks: Marks): string[] {
  const mark = marks[state === 'registered' ? 'well' : state === 'starting' ? 'pending' : 'failed'];
  return withText(`${mark} ${key}`, text);
}

function markOf({ state, lastError }: ResourceStatus): Mark {
  if (state === 'in_sync') return 'well';
  if (state === 'held') return 'held';
  return state === 'failed' || lastError !== '' ? 'failed' : 'pending';
}

/** Describes the state, such as `rev 3, wanted 4; retry in 1 s`. */
function stateWords(resource: ResourceStatus): string {
  const { state, appliedRevision, wantedRevision, pending, service } = resource;
  const steps = pending === '' ? [] : pending.split(', ');
  const next = steps.find((step) => /^(retry|reload|write|\w+_cmd) /.test(step))?.replace(/(\d)s$/, '$1 s');
  const isBehind = state !== 'in_sync' && appliedRevision < wantedRevision;
  const words = [
    appliedRevision === 0 ? 'not written' : `rev ${appliedRevision}`,
    ...(isBehind ? [`wanted ${wantedRevision}`] : []),
    ...(steps.some((step) => step.startsWith('reload')) ? ['not reloaded'] : []),
    ...(state === 'in_sync' && hasLoaded(service) ? [`loaded by ${service?.name}`] : []),
  ].join(', ');
  return next === undefined ? words : `${words}; ${next}`;
}

/** What there is to say about files that have no line of their own, if anything. */
export function withoutStatus({ resources, hidden }: RenderStatusResponse): string {
  if (hidden === 0)
    return resources.length === 0
      ? 'no file to render: conf.d has no resource, or no key matches a for_each'
      : '';
  const files = hidden === 1 ? '1 file is' : `${hidden} files are`;
  return `${files} not shown: this user may not read all keys that the templates may see`;
}

/** Whether the service has loaded the file in place, as far as confetd could see. It may have been stopped since then. */
function hasLoaded(service: ServiceStatus | undefined): boolean {
  return (service?.restored ?? service)?.status === 'active';
}

/** Describes who changed what, such as `changed 12s ago: /a by alice, /b and 3 more (+2 -1 lines)`. */
function causeWords({ at, count, keys }: RenderCause, lines: LineCounts | undefined, nowMs: number): string {
  const shown = keys
    .slice(0, MAX_KEYS)
    .map(
      ({ key, deleted, author }) =>
        `${deleted ? 'delete ' : ''}${key}${author === '' ? '' : ` by ${author}`}`,
    );
  const more = count - shown.length;
  const size = lines === undefined ? '' : ` (+${lines.added} -${lines.removed} lines)`;
  const when = at === 0 ? '' : ` ${ago(at, nowMs)} ago`;
  return `changed${when}: ${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}${size}`;
}

/** Shortens the error of a failed check if it already names a line of the file. */
function reasonOf(error: string): string {
  return error.replace(/^Config check failed: (?=\S+:\d+: )/, '');
}

/** A name and what there is to say about it: in the same line if that fits, and indented below it otherwise. */
export function withText(name: string, text: string): string[] {
  const line = `${name}  ${text}`;
  return line.length <= COLUMNS ? [line] : [name.trimEnd(), ...wrapped(text, INDENT)];
}

/** Wraps text at spaces. A word that is longer than a line, such as a path, isn't split. */
export function wrapped(text: string, indent: string): string[] {
  const lines: string[] = [];
  for (const paragraph of text.split('\n')) {
    let line = '';
    for (const word of paragraph.trimEnd().split(/(?<=\S) /)) {
      if (line !== '' && indent.length + line.length + 1 + word.length > COLUMNS) {
        lines.push(indent + line);
        line = `  ${word}`;
      } else line = line === '' ? word : `${line} ${word}`;
    }
    if (line.trim() !== '') lines.push(indent + line);
  }
  return lines;
}
