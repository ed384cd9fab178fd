import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/child.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { type Backend, type Case, VARIABLES, YAML } from './directories.js';

/** What a run has made of a resource. */
export interface Made {
  readonly text: string | null;
  readonly mode: string | null;
  /** Whether an error was reported. */
  readonly failed: boolean;
}

const name = (at: number): string => `case-${at}`;

function write(cases: readonly (readonly [number, Case])[]): string {
  const root = scratch();
  const files: Record<string, string> = { 'keys.yaml': YAML, 'out/.keep': '' };
  for (const [at, { toml, tmpl }] of cases) {
    files[`conf.d/${name(at)}.toml`] =
      `[template]\nsrc = "${name(at)}.tmpl"\ndest = "${root}/out/${name(at)}"\n${toml}\n`;
    files[`templates/${name(at)}.tmpl`] = tmpl;
  }
  writeFiles(root, files);
  for (const [at, { before }] of cases) {
    if (before === undefined) continue;
    writeFileSync(join(root, 'out', name(at)), before.text);
    chmodSync(join(root, 'out', name(at)), before.mode);
  }
  return root;
}

function made(root: string, at: number, failed: boolean): Made {
  const path = join(root, 'out', name(at));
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

// So that `keys = ["/"]` shows the same variables everywhere.
const environment = (program: string, args: readonly string[]): readonly [string, readonly string[]] => [
  '/usr/bin/env',
  ['-i', ...Object.entries(VARIABLES).map(([key, value]) => `${key}=${value}`), program, ...args],
];

/** One confd for each resource: it processes none if it refuses one. */
export async function byConfd(program: string, cases: readonly Case[], backend: Backend, endpoint = '') {
  const results: Made[] = [];
  for (const [at, one] of cases.entries()) {
    const root = write([[at, one]]);
    const { code } = await run(...environment(program, flags(root, backend, endpoint)));
    results.push(made(root, at, code !== 0));
  }
  return results;
}

/** One confetd for all of them. */
export async function byConfetd(
  cases: readonly Case[],
  backend: Backend,
  endpoint = '',
): Promise<readonly Made[]> {
  const root = write([...cases.entries()]);
  const [program, args] = environment(process.execPath, [join(process.cwd(), 'bin/confetd.cjs')]);
  const { code, stderr } = await run(program, [...args, ...flags(root, backend, endpoint)], {
    timeoutMs: 100_000,
  });
  const errors = stderr.split('\n').filter((line) => line.includes(' ERROR '));
  const failed = cases.map((_, at) => errors.some((line) => new RegExp(`\\b${name(at)}\\b`).test(line)));
  if ((code !== 0) !== failed.includes(true)) throw new Error(`exit code ${code}:\n${stderr}`);
  return cases.map((_, at) => made(root, at, failed[at] ?? false));
}
