import { fails } from '../../grading/index.ts';
import { printable } from '../../lib/text/index.ts';
import type { ResourceStatus } from '../../proto/generated/render.ts';
import { type BriefStatus, stateName } from '../../proto/index.ts';
import { type Reply, text } from './response.ts';

/** Maximum number of lines in a response; the remaining ones are only counted. */
const MAX_LINES = 1_000;

/**
 * `/readyz/render`: status 200 unless a problem of a file, a hook, the key source, conf.d or a template fails the column
 * `ready` of the table in `grading/`. Otherwise 503 with a line for each file that
 * isn't ready (path, state and reason, separated by tabs), for a lost source and for each error. Of many pending
 * files, only the first ones have a line. `?dest=PATH` checks only one file and its configuration, with status 404
 * if no resource has this destination; `?verbose` lists all files.
 */
export function formatRenderReadiness(status: BriefStatus | string, query: URLSearchParams): Reply {
  const readiness = evaluate(status, query.get('dest'), isFlagSet(query.get('verbose')));
  return text(
    readiness.status,
    truncate(readiness.lines)
      .map((line) => `${line}\n`)
      .join(''),
  );
}

/** Whether a query parameter is true, as in `?verbose`, `?verbose=1` or `?verbose=true`. */
function isFlagSet(value: string | null): boolean {
  return value !== null && value !== '0' && value !== 'false';
}

function evaluate(
  status: BriefStatus | string,
  dest: string | null,
  verbose: boolean,
): { readonly status: number; readonly lines: readonly string[] } {
  if (typeof status === 'string') return { status: 503, lines: [tsvField(status)] };
  const { notableFiles, unlistedPending = 0, filesKnown, configErrors } = status;
  const selected = dest === null ? notableFiles : notableFiles.filter((resource) => resource.dest === dest);
  const hooks = (dest === null ? status.hooks : []).map((hook) => ({ ...hook, dest: `hook ${hook.name}` }));
  const notReady = [
    ...selected.filter(({ status }) => fails({ ...status }, 'ready')),
    ...hooks.filter(({ status }) => fails({ ...status, isOfHook: true }, 'ready')),
  ];
  if (selected.length === 0 && dest !== null && filesKnown)
    return { status: 404, lines: [`no resource has dest ${tsvField(dest)}`] };
  // The files of a resource with `for_each` (one per matching key) are known only after the keys have been loaded.
  const starting = !filesKnown && (dest === null || selected.length === 0);
  const ofDaemon = [
    ...(status.sourceState === 'lost' && !starting
      ? [{ code: 'SourceLost', line: `source lost\t${tsvField(status.sourceError)}` }]
      : []),
    ...(starting
      ? [{ code: 'Applying', line: `the keys are not loaded yet${sourceErrorSuffix(status)}` }]
      : []),
    ...(dest === null ? configErrors : []).map((error) => ({
      code: 'ConfigInvalid',
      line: `config error\t${tsvField(error)}`,
    })),
  ].filter((reason) => fails({ reason }, 'ready'));
  const lines = [
    ...(verbose ? [...selected, ...hooks] : notReady).map(formatResource),
    ...(unlistedPending > 0 ? [`more pending files\t${unlistedPending}`] : []),
    ...ofDaemon.map(({ line }) => line),
  ];
  return notReady.length + ofDaemon.length > 0
    ? { status: 503, lines }
    : { status: 200, lines: [...lines, 'ok'] };
}

function sourceErrorSuffix({ sourceError }: BriefStatus): string {
  return sourceError === '' ? '' : `: ${tsvField(sourceError)}`;
}

/** Health checks are public, so this has only the code of the reason: its message may quote keys and files. */
function formatResource({ dest, status }: Pick<ResourceStatus, 'dest' | 'status'>): string {
  const reason = status?.reason === undefined ? [] : [status.reason.code];
  return [tsvField(dest), stateName(status), ...reason].join('\t');
}

function truncate(lines: readonly string[]): readonly string[] {
  const more = lines.length - MAX_LINES;
  if (more <= 0) return lines;
  // The last line is the summary.
  return [...lines.slice(0, MAX_LINES - 1), `and ${more} more`, ...lines.slice(-1)];
}

/** Replaces line breaks and tabs in a path or an error, because they separate the lines and fields of the response. */
function tsvField(text: string): string {
  return printable(text.replace(/\s*\n\s*/g, '; '), () => ' ').replaceAll('\t', ' ');
}
