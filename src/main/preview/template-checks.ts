import { resolve } from 'node:path';
import type { Resource } from '../../confdir/types.js';
import type { Log } from '../../io/log.js';
import { NodeClock } from '../../io/node/clock.js';
import { validateTemplates } from '../../preview/validation.js';
import type { Config } from '../flags/config.js';
import { renderPorts } from '../rendering/ports.js';
import { renderMock } from './mock.js';

/**
 * The problems of the resources' templates, with their files of conf.d. Each template is compiled and, if --mock-data is
 * given, rendered with those keys for each item of a for_each and checked as in a pass. Writes no files and runs no
 * commands. Fails with `source` if the mock data can't be read.
 */
export async function templateFaults(
  { flags }: Config,
  resources: readonly Resource[],
  log: Log,
): Promise<readonly { readonly file: string; readonly fault: string }[]> {
  const ports = renderPorts(new NodeClock(), log);
  const confdir = resolve(flags.confdir);
  const { failed } = await validateTemplates({ ports, confdir, resources, all: false });
  const faults = [...failed].map(([{ position }, fault]) => ({ file: position.file, fault }));
  if (flags['mock-data'] === '') return faults;
  // min_entries doesn't apply: mock data usually has only a few keys.
  const sound = resources.filter((one) => !failed.has(one)).map((one) => ({ ...one, minEntries: 0 }));
  const { signal } = new AbortController();
  const options = { ports, confdir, strict: flags.strict, signal };
  const { moment, files, empty } = await renderMock(flags['mock-data'], sound, options);
  for (const error of moment.errors) {
    const owner = sound.find(({ position }) => error.startsWith(`${position.file}:`));
    if (owner !== undefined) faults.push({ file: owner.position.file, fault: error });
  }
  for (const { resource, error, held } of files) {
    const fault = error || held;
    const item = resource.item === undefined ? '' : `${resource.name}: `;
    if (fault !== '') faults.push({ file: resource.position.file, fault: item + fault });
  }
  for (const { forEach, name } of empty)
    log.warn({}, `${name}: the mock data has no item for ${forEach?.glob}; not rendered`);
  return faults;
}
