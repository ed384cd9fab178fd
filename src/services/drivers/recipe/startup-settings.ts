// The settings that a service reads only when it starts: what the patterns of `restart_for` find in a file.
import { hash } from 'node:crypto';
import { tryFindMatches } from '../../recipe/regex-search.ts';
import { loadingOf } from '../../recipe/roles.ts';
import type { FileChange, ServiceSpec } from '../../types.ts';
import type { StartupSettings } from '../driver.ts';

/** `loaded` is the digest from an earlier change that isn't in effect. Without one, the service runs with `before`. */
export function compareStartupSettings(spec: ServiceSpec, file: FileChange, loaded = ''): StartupSettings {
  const { restartFor } = loadingOf(spec, file);
  const [before, after] = [findSettings(file.before, restartFor), findSettings(file.after, restartFor)];
  if (before === undefined || after === undefined) return { state: 'unknown', loaded, example: '' };
  const isKnown = loaded !== '' || file.before !== undefined || file.isNew === true || after.length === 0;
  if (!isKnown) return { state: 'unknown', loaded, example: '' };
  const started = loaded || digestOf(before);
  if (started === digestOf(after)) return { state: 'same', loaded: started, example: '' };
  const example = loaded === '' ? (firstMissing(after, before) ?? firstMissing(before, after)) : undefined;
  return { state: 'different', loaded: started, example: example ?? '' };
}

/** Like `Analysis.startupSettings`, for a file that systemd copies at the start: all of it is such a setting. */
export function compareCredential(
  file: FileChange,
  base: 'before' | 'after',
  loaded: string,
): StartupSettings {
  const digest = (content: Buffer | undefined): string => hash('sha256', content ?? '');
  const isKnown = loaded !== '' || base === 'after' || file.before !== undefined || file.isNew === true;
  if (!isKnown) return { state: 'unknown', loaded, example: '' };
  const started = loaded || digest(file[base]);
  const state = started === digest(file.after) ? 'same' : 'different';
  return { state, loaded: started, example: '', isCredential: true };
}

/** Undefined if a search has timed out. */
function findSettings(
  content: Buffer | undefined,
  patterns: readonly string[],
): readonly string[] | undefined {
  const found = patterns.map((pattern) => tryFindMatches(content, pattern));
  if (!found.every((matches) => matches !== undefined)) return undefined;
  return found.flat().map(([match]) => match.trim());
}

function digestOf(settings: readonly string[]): string {
  return hash('sha256', JSON.stringify(settings));
}

/** A match may be a whole section, so they are compared line by line. */
function firstMissing(settings: readonly string[], others: readonly string[]): string | undefined {
  const linesOf = (matches: readonly string[]) => matches.flatMap((match) => match.split(/\s*\n\s*/));
  const known = new Set(linesOf(others));
  return linesOf(settings).find((line) => !known.has(line));
}
