import { oneLine, printableLine } from '../../../lib/text/index.js';
import type {
  LineCounts,
  RegistrationStatus,
  RenderCause,
  RenderStatusResponse,
  ResourceStatus,
  ServiceStatus,
} from '../../../proto/generated/render.js';
import { INDENT, type Indicator, type Indicators, labeled, wrap } from '../../output/layout.js';
import { formatAge, formatTimestamp } from '../../output/time.js';
import { shortenPath, shortenPathsIn } from './paths.js';

/** Maximum number of changed keys that are named for a file. */
const MAX_KEYS = 3;

/** Formats the state of each file in 80 columns: one line per file, followed by the reason if the file is out of sync. */
export function statusText(response: RenderStatusResponse, nowMs: number, indicators: Indicators): string {
  const { resources, configErrors, warnings, registrations, source, sourceState } = response;
  const width = Math.max(0, ...resources.map(({ dest }) => shortenPath(dest).length));
  const isHealthyLocalStore = source === 'embedded' && (sourceState === '' || sourceState === 'connected');
  const lines = [
    // The source (where the keys come from) is omitted if it is the member's own store, except when the member is cut
    // off from its cluster.
    ...(isHealthyLocalStore ? [] : wrap(sourceLine(response, nowMs), '')),
    ...resources.flatMap((resource) => fileStatusLines(resource, width, indicators, nowMs)),
    ...wrap(unlistedFilesNote(response), ''),
    ...registrations.flatMap((registration) => registrationLines(registration, indicators)),
    ...configErrors.flatMap((error) => wrap(`config error: ${error}`, '')),
    ...warnings.flatMap((warning) => wrap(`warning: ${warning}`, '')),
  ];
  return lines.map((line) => `${printableLine(line)}\n`).join('');
}

function fileStatusLines(
  resource: ResourceStatus,
  width: number,
  indicators: Indicators,
  nowMs: number,
): string[] {
  const { dest, lastError, warning, cause, lines } = resource;
  const [path, state] = [shortenPath(dest), describeState(resource)];
  const indicator = indicators[fileIndicator(resource)];
  return [
    ...labeled(`${indicator} ${path.padEnd(width)}`, state),
    ...wrap(shortenPathsIn(trimCheckPrefix(lastError)), INDENT),
    ...wrap(cause === undefined ? '' : describeCause(cause, lines, nowMs), INDENT),
    ...wrap(warning === '' ? '' : `warning: ${warning}`, INDENT),
  ];
}

function registrationLines({ key, state, text }: RegistrationStatus, indicators: Indicators): string[] {
  const indicator = indicators[state === 'registered' ? 'ok' : state === 'starting' ? 'pending' : 'failed'];
  return labeled(`${indicator} ${key}`, text);
}

function fileIndicator({ state, lastError }: ResourceStatus): Indicator {
  if (state === 'in_sync') return 'ok';
  if (state === 'held') return 'held';
  return state === 'failed' || lastError !== '' ? 'failed' : 'pending';
}

/** Describes the state, such as `rev 3, wanted 4; retry in 1 s`. */
function describeState(resource: ResourceStatus): string {
  const { state, appliedRevision, wantedRevision, pending, service } = resource;
  const steps = pending === '' ? [] : pending.split(', ');
  const next = steps.find((step) => /^(retry|reload|write|\w+_cmd) /.test(step))?.replace(/(\d)s$/, '$1 s');
  const isBehind = state !== 'in_sync' && appliedRevision < wantedRevision;
  const parts = [
    appliedRevision === 0 ? 'not written' : `rev ${appliedRevision}`,
    ...(isBehind ? [`wanted ${wantedRevision}`] : []),
    ...(steps.some((step) => step.startsWith('reload')) ? ['not reloaded'] : []),
    ...(state === 'in_sync' && hasLoaded(service) ? [`loaded by ${service?.name}`] : []),
  ].join(', ');
  return next === undefined ? parts : `${parts}; ${next}`;
}

/** Explains why no file is listed, or how many are hidden from this user. Empty if all files are listed. */
export function unlistedFilesNote({ resources, hidden }: RenderStatusResponse): string {
  if (hidden === 0)
    return resources.length === 0
      ? 'no file to render: conf.d has no resource, or no key matches a for_each'
      : '';
  const files = hidden === 1 ? '1 file is' : `${hidden} files are`;
  return `${files} not shown: this user may not read all keys that the templates may see`;
}

/** Whether the service has loaded the installed file, as far as confetd could verify. It may have stopped since then. */
function hasLoaded(service: ServiceStatus | undefined): boolean {
  return (service?.restored ?? service)?.status === 'active';
}

/** Describes who changed what, such as `changed 12s ago: /a by alice, /b and 3 more (+2 -1 lines)`. */
function describeCause(
  { at, count, keys }: RenderCause,
  lines: LineCounts | undefined,
  nowMs: number,
): string {
  const shown = keys
    .slice(0, MAX_KEYS)
    .map(
      ({ key, deleted, author }) =>
        `${deleted ? 'delete ' : ''}${key}${author === '' ? '' : ` by ${author}`}`,
    );
  const more = count - shown.length;
  const size = lines === undefined ? '' : ` (+${lines.added} -${lines.removed} lines)`;
  const when = at === 0 ? '' : ` ${formatAge(at, nowMs)} ago`;
  return `changed${when}: ${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}${size}`;
}

/** Shortens the error of a failed check if it already names a line of the file. */
function trimCheckPrefix(error: string): string {
  return error.replace(/^Config check failed: (?=\S+:\d+: )/, '');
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
      return `source ${source}: no keys are needed`;
    case 'connected':
      return `${at}: connected to ${sourceWhere}`;
    case 'lost':
      return `${at}: lost ${since}: ${oneLine(sourceError)}`;
    default:
      return `${at}: ${sourceState} ${since}`;
  }
}
