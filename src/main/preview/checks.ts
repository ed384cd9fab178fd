import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { ConfetdError, messageOf } from '../../base/errors.js';
import { formatProblem, isFault, load, logProblems } from '../../confdir/load.js';
import type { Generation, Resource } from '../../confdir/types.js';
import type { Log } from '../../io/log.js';
import { NodeClock } from '../../io/node/clock.js';
import type { Source } from '../../source/types.js';
import { type Config, confdirOptions } from '../flags/config.js';
import { openForCommand } from '../wiring/open-source.js';
import { announceSource, onetimeSourceSpec } from '../wiring/source-spec.js';
import { withSrvNodes } from '../wiring/srv.js';
import { plainLog } from '../wiring/text-log.js';

/** The errors of each file that was checked. */
type Faults = ReadonlyMap<string, readonly string[]>;

/**
 * --check-config, --validate and --preflight, as in the active fork of confd: a line `OK: FILE` or the errors for each
 * file, and a summary. Writes no files. Returns the exit code: 1 if there is any error.
 */
export async function checks(config: Config): Promise<number> {
  const { flags } = config;
  const log = plainLog(config);
  for (const warning of config.warnings) log.warn({}, warning);
  const generation = await load(flags.confdir, confdirOptions(flags));
  if (flags.preflight) return await preflight(config, generation, log);
  const only = flags.resource === '' ? undefined : resourceFile(flags.confdir, flags.resource);
  const isWanted = (file: string): boolean => only === undefined || file === only;
  const faults = new Map<string, string[]>();
  for (const file of filesOf(generation).filter(isWanted)) faults.set(file, []);
  for (const problem of generation.problems.filter(({ file }) => isWanted(file))) {
    if (problem.severity === 'warning') log.warn({}, formatProblem(problem));
    if (isFault(problem, flags.strict))
      faults.set(problem.file, [...(faults.get(problem.file) ?? []), formatProblem(problem)]);
  }
  if (flags['check-config'])
    for (const resource of generation.resources)
      faults.get(resource.position.file)?.push(...pathFaults(resource));
  if (flags.validate) {
    const { templateFaults } = await import('./template-checks.js');
    for (const { file, fault } of await templateFaults(config, generation.resources, log))
      faults.get(file)?.push(fault);
  }
  return sum(faults, flags['check-config'] ? 'Validation' : 'Template validation', log);
}

function sum(faults: Faults, what: string, log: Log): number {
  for (const [file, found] of faults) {
    for (const fault of found) log.error({}, fault);
    if (found.length === 0) log.info({}, `OK: ${file}`);
  }
  const passed = [...faults.values()].filter((found) => found.length === 0).length;
  log.info({}, `${what} complete: ${passed}/${faults.size} files passed`);
  return passed === faults.size ? 0 : 1;
}

/** Requests each resource's keys from the backend once. */
async function preflight(config: Config, generation: Generation, log: Log): Promise<number> {
  log.info({}, 'Running pre-flight checks...');
  const flags = await withSrvNodes(config.flags, log);
  const spec = onetimeSourceSpec(flags);
  announceSource(flags.backend, spec, log);
  let failed = logProblems(generation, flags.strict, log);
  const clock = new NodeClock();
  const source = await openForCommand(spec, process.env, clock);
  const abort = new AbortController();
  const timer = clock.schedule(flags.timeout, () => abort.abort());
  try {
    log.info({}, `Templates: ${generation.resources.length} loaded`);
    for (const resource of generation.resources) {
      if (!(await hasKeys(resource, source, abort.signal, log))) failed++;
    }
  } finally {
    timer.cancel();
    await source.close();
  }
  if (failed > 0) log.error({}, `Pre-flight checks failed: ${failed}`);
  else log.info({}, 'Pre-flight checks completed successfully');
  return failed > 0 ? 1 : 0;
}

/** Returns false if the backend doesn't respond. Finding no keys is only a warning. */
async function hasKeys(
  { src, prefix, subtrees }: Resource,
  source: Source,
  signal: AbortSignal,
  log: Log,
): Promise<boolean> {
  try {
    const { pairs } = await source.load(subtrees, signal);
    if (pairs.length > 0) log.info({}, `${src}: ${pairs.length} keys found`);
    else log.warn({}, `${src}: no keys found under ${subtrees.join(', ') || prefix || '/'}`);
    return true;
  } catch (error) {
    log.error({}, `${src}: ${messageOf(error)}`);
    return false;
  }
}

/** Errors that confd reports only when it renders. */
function pathFaults({ position, srcPath, dest, createDestDirs }: Resource): string[] {
  const faults: string[] = [];
  if (!existsSync(srcPath)) faults.push(`Missing template: ${srcPath}`);
  if (!createDestDirs && !existsSync(dirname(dest))) {
    faults.push(
      `the directory ${dirname(dest)} of dest ${dest} doesn't exist: make it, or write create_dest_dirs = true`,
    );
  }
  return faults.map((message) => formatProblem({ severity: 'error', ...position, message }));
}

function filesOf({ resources, hooks, registers, problems }: Generation): readonly string[] {
  const files = [
    ...[...resources, ...hooks, ...registers].map(({ position }) => position.file),
    ...problems.filter(({ severity }) => severity === 'error').map(({ file }) => file),
  ];
  return [...new Set(files)].sort();
}

/** Fails with `config` if the file doesn't exist. */
export function resourceFile(confdir: string, name: string): string {
  const path = isAbsolute(name) ? name : join(resolve(confdir, 'conf.d'), name);
  if (existsSync(path)) return path;
  throw new ConfetdError('config', `resource file not found: ${path}`);
}
