/**
 * The differential test of HAProxy's runtime path. Two real processes go through the same versions of their files:
 * confetd activates them in one, and the other is always reloaded. After each change, they must behave alike, except
 * where the update is no worse. These differences are accepted:
 *
 * - With `slowstart`, a server that enters service ramps up (`ACCEPTED_DIFFERENCES` in server-scenario.ts).
 * - With `on-marked-down`, a busy server leaves by the state `drain`, instead of `maint` (server-states.test.ts).
 * - Unchanged servers keep their health, and an added one is first checked after a whole `inter`.
 * - A removed server stays listed until its connections have ended.
 * - A new server without a check may serve requests that were already queued (queues.test.ts).
 */
import { expect } from 'vitest';
import type { ServiceResult } from '../../../src/services/types.ts';
import { type Files, Instance } from './instance.ts';
import type { Program } from './programs.ts';

export interface Scenario {
  /** The files to start with, followed by those after each change. */
  readonly versions: readonly Files[];
  /**
   * Runs before a change, for example to start requests. The function that it returns runs after the change, and its
   * results for the two processes must be equal.
   */
  before?(haproxy: Instance, old: Files, next: Files): Promise<() => Promise<unknown>>;
  /** Describes the state and the behavior after a change. The results for the two processes must be equal. */
  observe(haproxy: Instance, files: Files): Promise<unknown>;
  onResult?(result: ServiceResult): void;
}

/** How confetd has activated a change, judging by HAProxy's worker process. */
export type Method = 'runtime' | 'reload';

/** Fails at the first difference. Returns the method of each change. */
export async function compareWithReload(program: Program, scenario: Scenario): Promise<readonly Method[]> {
  const [first = {}, ...changes] = scenario.versions;
  const both = await Promise.all([Instance.start(program, first), Instance.start(program, first)]);
  const [updated, reloaded] = both;
  const methods: Method[] = [];
  let old = first;
  try {
    for (const files of changes) {
      const finishers = await Promise.all(both.map(async (one) => scenario.before?.(one, old, files)));
      const worker = await updated.worker();
      const [result] = await Promise.all([updated.apply(files), reloaded.reload(files)]);
      const context = `change ${methods.length + 1}: ${result.reason}\n${describeChange(old, files)}`;
      expect(result.status, `${context}\n${updated.process.output}`).toBe('active');
      scenario.onResult?.(result);
      methods.push((await updated.worker()) === worker ? 'runtime' : 'reload');
      const [actual, expected] = await Promise.all(
        both.map(async (one, index) => ({
          during: await finishers[index]?.(),
          after: await scenario.observe(one, files),
        })),
      );
      expect(actual, context).toEqual(expected);
      old = files;
    }
  } finally {
    await Promise.all(both.map((one) => one.stop()));
  }
  return methods;
}

function describeChange(old: Files, next: Files): string {
  return Object.keys({ ...old, ...next })
    .filter((name) => old[name] !== next[name])
    .map((name) => `--- ${name} before\n${old[name] ?? '(none)'}\n--- after\n${next[name] ?? '(none)'}`)
    .join('\n');
}
