import { basename } from 'node:path';
import type { OperatingSystem } from '../../../os/operating-system.ts';
import type { FileChange } from '../../../types.ts';
import { analyzeBackends } from './backends.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { declaredBackends } from './declared-servers.ts';
import { findDirectives, nameOf, type Source } from './document.ts';

/**
 * Finds the backends that were idle, and that a change puts into use, as a blue/green switch does. A new backend is none
 * of them. Each name comes with the changed file that selects the backend.
 */
export async function findSwitchTargets(
  configuration: HaproxyConfiguration,
  changes: readonly FileChange[],
  os: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<ReadonlyMap<string, string | undefined>> {
  const { before, after } = configuration;
  const isKnown = changes.every((file) => file.before !== undefined || file.isNew === true);
  const sources = new Set(after.map(({ change }) => change));
  const data = changes.filter((file) => !sources.has(file) && file.role !== 'certificate');
  if (!isKnown || (data.length === 0 && rulesOf(before) === rulesOf(after))) return new Map();
  const previous = data.map((file) => ({ ...file, after: file.before }));
  const old = await analyzeBackends({ ...configuration, after: before }, os, previous);
  const idle = declaredBackends(before).filter(({ name }) => !old.isInUse(name));
  if (idle.length === 0) return new Map();
  const next = await analyzeBackends(configuration, os, data);
  const causeOf = (name: string): FileChange | undefined => {
    const { path, map = '' } = next.ruleFor(name) ?? {};
    return (
      data.find(({ dest }) => basename(dest) === basename(map)) ??
      changes.find(({ dest }) => dest === path) ??
      changes[0]
    );
  };
  return new Map(
    idle
      .filter(({ name }) => next.isInUse(name) && next.doubtAbout(name) === undefined)
      .map(({ name }) => [name, causeOf(name)?.dest]),
  );
}

/** The lines that decide which backends are in use. */
function rulesOf(sources: readonly Source[]): string {
  return findDirectives(sources, ['use_backend', 'default_backend', 'disabled', 'enabled'])
    .map(({ section, line }) => `${nameOf(section)} ${line.words.join(' ')}`)
    .join('\n');
}
