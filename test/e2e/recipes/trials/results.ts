/** What the last runs that passed have seen: one file in results/ for each file in recipes/. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as v from 'valibot';
import type { Suite } from '../../../support/booted-host.ts';
import type { TrialsOf } from './types.ts';

/** The releases on which every recipe has to pass its trials. */
export const RELEASES: readonly Suite[] = ['bookworm', 'trixie'];

/** Debian's unstable suite shows how a new version behaves before users have it. Its trials run only on demand. */
export const ALL_SUITES: readonly Suite[] = [...RELEASES, 'sid'];

const Run = v.object({
  version: v.string(),
  trials: v.array(v.object({ kind: v.string(), name: v.string(), outcome: v.string() })),
});
const Results = v.object({ bookworm: v.optional(Run), trixie: v.optional(Run), sid: v.optional(Run) });

export type Run = v.InferOutput<typeof Run>;
export type Results = v.InferOutput<typeof Results>;

/** The names of the files in recipes/. */
export const NAMES = readdirSync(join(import.meta.dirname, 'recipes'))
  .map((file) => basename(file, '.ts'))
  .sort();

export async function loadTrials(name: string): Promise<TrialsOf> {
  const module: { default: TrialsOf } = await import(`./recipes/${name}.ts`);
  return module.default;
}

const pathOf = (name: string) => join(import.meta.dirname, 'results', `${name}.json`);

export function readResults(name: string): Results {
  return existsSync(pathOf(name)) ? v.parse(Results, JSON.parse(readFileSync(pathOf(name), 'utf8'))) : {};
}

export function record(name: string, suite: Suite, run: Run): void {
  const { bookworm, trixie, sid }: Results = { ...readResults(name), [suite]: run };
  writeFileSync(pathOf(name), `${JSON.stringify({ bookworm, trixie, sid }, null, 2)}\n`);
}
