import { printable } from '../../lib/text/index.js';
import type { RenderStatusResponse, ResourceStatus } from '../../proto/generated/render.js';
import { type Reply, text } from './response.js';

/** Maximum number of lines in a response; the remaining ones are only counted. */
const MAX_LINES = 1_000;

/**
 * `/readyz/render`: status 200 if every file matches its keys, has passed its checks and its service was reloaded, the
 * key source is reachable, and conf.d and the templates have no errors. Otherwise 503 with a line for each file that
 * isn't ready (path, state and reason, separated by tabs), for a lost source and for each error. `?dest=PATH` checks
 * only one file and its configuration, with status 404 if no resource has this destination; `?verbose` lists all files.
 */
export function readinessText(status: RenderStatusResponse | string, query: URLSearchParams): Reply {
  const found = answer(status, query.get('dest'), isOn(query.get('verbose')));
  return text(
    found.status,
    bounded(found.lines)
      .map((line) => `${line}\n`)
      .join(''),
  );
}

/** `?verbose`, `?verbose=1`, `?verbose=true`. */
function isOn(value: string | null): boolean {
  return value !== null && value !== '0' && value !== 'false';
}

function answer(
  status: RenderStatusResponse | string,
  dest: string | null,
  verbose: boolean,
): { readonly status: number; readonly lines: readonly string[] } {
  if (typeof status === 'string') return { status: 503, lines: [oneLine(status)] };
  const { resources, filesKnown, configErrors } = status;
  const asked = dest === null ? resources : resources.filter((resource) => resource.dest === dest);
  const behind = asked.filter(({ state }) => state !== 'in_sync');
  const shown = (verbose ? asked : behind).map(lineOf);
  const wrong = dest === null ? configErrors : asked.map(({ configError }) => configError);
  const errors = wrong.filter((error) => error !== '').map((error) => `config error\t${oneLine(error)}`);
  if (asked.length === 0 && dest !== null && filesKnown)
    return { status: 404, lines: [`no resource has dest ${oneLine(dest)}`] };
  // The files of a for_each are known only after the keys have been loaded.
  const starting = !filesKnown && (dest === null || asked.length === 0);
  // Without key changes, files that were in sync may be outdated.
  const lost = status.sourceState === 'lost' && !starting;
  const lines = [
    ...shown,
    ...(lost ? [`source lost\t${oneLine(status.sourceError)}`] : []),
    ...(starting ? [`the keys are not loaded yet${reasonOf(status)}`] : []),
    ...errors,
  ];
  if (behind.length > 0 || starting || lost || errors.length > 0) return { status: 503, lines };
  return { status: 200, lines: [...lines, 'ok'] };
}

function reasonOf({ sourceError }: RenderStatusResponse): string {
  return sourceError === '' ? '' : `: ${oneLine(sourceError)}`;
}

function lineOf({ dest, state, lastError, pending }: ResourceStatus): string {
  const reason = lastError === '' ? pending : lastError;
  return [oneLine(dest), state, ...(reason === '' ? [] : [oneLine(reason)])].join('\t');
}

function bounded(lines: readonly string[]): readonly string[] {
  const more = lines.length - MAX_LINES;
  if (more <= 0) return lines;
  // The last line is the summary.
  return [...lines.slice(0, MAX_LINES - 1), `and ${more} more`, ...lines.slice(-1)];
}

/** Replaces line breaks in a path or an error, because each line of the response describes one file. */
function oneLine(text: string): string {
  return printable(text.replace(/\s*\n\s*/g, '; '), () => ' ').replaceAll('\t', ' ');
}
