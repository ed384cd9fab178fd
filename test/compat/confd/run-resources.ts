import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';
import { type Backend, type ResourceCase, VARIABLES, YAML } from './random-resources.ts';

/** The file that a run has produced for a resource. `text` and `mode` are null if there is no file. */
export interface ResourceResult {
  readonly text: string | null;
  readonly mode: string | null;
  /** Whether an error was reported. */
  readonly failed: boolean;
}

const caseName = (at: number): string => `case-${at}`;

function writeConfdir(cases: readonly (readonly [number, ResourceCase])[]): string {
  const root = scratch();
  const files: Record<string, string> = { 'keys.yaml': YAML, 'out/.keep': '' };
  for (const [at, { toml, tmpl }] of cases) {
    files[`conf.d/${caseName(at)}.toml`] =
      `[template]\nsrc = "${caseName(at)}.tmpl"\ndest = "${root}/out/${caseName(at)}"\n${toml}\n`;
    files[`templates/${caseName(at)}.tmpl`] = tmpl;
  }
  writeFiles(root, files);
  for (const [at, { before }] of cases) {
    if (before === undefined) continue;
    writeFileSync(join(root, 'out', caseName(at)), before.text);
    chmodSync(join(root, 'out', caseName(at)), before.mode);
  }
  return root;
}

function readResult(root: string, at: number, failed: boolean): ResourceResult {
  const path = join(root, 'out', caseName(at));
  if (!existsSync(path)) return { text: null, mode: null, failed };
  return { text: readFileSync(path, 'utf8'), mode: (statSync(path).mode & 0o7777).toString(8), failed };
}

function flags(root: string, backend: Backend, endpoint: string): string[] {
  const source = {
    env: [],
    file: ['-file', join(root, 'keys.yaml')],
    etcdv3: ['-node', `http://${endpoint}`],
  };
  return ['-onetime', '-confdir', root, '-backend', backend, ...source[backend]];
}

// A fixed environment makes `keys = ["/"]` yield the same variables on every host.
const withFixedEnv = (program: string, args: readonly string[]): readonly [string, readonly string[]] => [
  '/usr/bin/env',
  ['-i', ...Object.entries(VARIABLES).map(([key, value]) => `${key}=${value}`), program, ...args],
];

/** Runs confd once per resource, because a single invalid resource makes it skip all others. */
export async function runWithConfd(
  program: string,
  cases: readonly ResourceCase[],
  backend: Backend,
  endpoint = '',
) {
  const results: ResourceResult[] = [];
  for (const [at, resource] of cases.entries()) {
    const root = writeConfdir([[at, resource]]);
    const { code } = await run(...withFixedEnv(program, flags(root, backend, endpoint)));
    results.push(readResult(root, at, code !== 0));
  }
  return results;
}

/** Runs confetd once for all resources. Like confd, it is to replace a file even if there is no key for it. */
export async function runWithConfetd(
  cases: readonly ResourceCase[],
  backend: Backend,
  endpoint = '',
): Promise<readonly ResourceResult[]> {
  const root = writeConfdir([...cases.entries()]);
  const [program, args] = withFixedEnv(CONFETD[0], CONFETD.slice(1));
  const { code, stderr } = await run(
    program,
    [...args, ...flags(root, backend, endpoint), '-state-dir=none', '-accept-source'],
    {
      timeoutMs: 100_000,
    },
  );
  const errors = stderr.split('\n').filter((line) => line.includes(' ERROR '));
  const failed = cases.map((_, at) => errors.some((line) => new RegExp(`\\b${caseName(at)}\\b`).test(line)));
  if ((code !== 0) !== failed.includes(true)) throw new Error(`exit code ${code}:\n${stderr}`);
  return cases.map((_, at) => readResult(root, at, failed[at] ?? false));
}
