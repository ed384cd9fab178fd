import { afterEach, describe, expect, test, vi } from 'vitest';
import { Activator } from '../../../../src/render/reconcile/commands/activator.ts';
import { Checker } from '../../../../src/render/reconcile/commands/checker.ts';
import { FileTransaction } from '../../../../src/render/reconcile/file-transaction.ts';
import type { Rig } from '../scenarios/support/rig.ts';
import { started } from '../scenarios/support/service-pair.ts';

afterEach(() => vi.restoreAllMocks());

const ERROR = new Error('unexpected');

/** Each step, how to make it throw once, and what the service has then been told to load. */
const STEPS: readonly (readonly [string, (rig: Rig) => unknown, readonly string[]])[] = [
  ['prepare', (rig) => vi.spyOn(rig.service, 'prepare').mockRejectedValueOnce(ERROR), []],
  ['stage', () => vi.spyOn(FileTransaction.prototype, 'stage').mockRejectedValueOnce(ERROR), []],
  ['journal', () => vi.spyOn(FileTransaction.prototype, 'begin').mockRejectedValueOnce(ERROR), []],
  ['swap', () => vi.spyOn(FileTransaction.prototype, 'swap').mockRejectedValueOnce(ERROR), []],
  ['verify', () => vi.spyOn(Checker.prototype, 'verify').mockRejectedValueOnce(ERROR), []],
  // Nothing shows whether the service has read the new file, so the restored one is loaded.
  ['load', () => vi.spyOn(Activator.prototype, 'reload').mockRejectedValueOnce(ERROR), ['rollback x=1 y=1']],
];

describe.each(STEPS)('an unexpected error in the step %s', (_step, fail, loads) => {
  test('leaves the previous file, fails the wait, and is retried', async () => {
    const rig = await started();
    await rig.advance(60_000);
    rig.service.applied.length = 0;
    fail(rig);
    await rig.put({ '/a': '2' });
    expect([rig.out('x'), rig.service.applied, rig.files.paths('/out')]).toEqual([
      '1',
      loads,
      ['/out/x', '/out/y'],
    ]);
    expect(rig.status('x')).toMatchObject({
      state: 'failed',
      lastError: expect.stringContaining('unexpected'),
    });

    await rig.advance(60_000);
    expect([rig.out('x'), rig.service.applied.at(-1)]).toEqual(['2', 'change x=2 y=1']);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date' });
  });
});

describe.each([
  ['the rollback', 'rollBack', 'bad', 'blocked'],
  ['the end of the journal', 'end', '2', 'failed'],
] as const)('a failure of %s', (_what, method, value, state) => {
  test('stalls the group, and is repeated with a backoff until it succeeds', async () => {
    const rig = await started();
    await rig.advance(60_000);
    const failing = vi.spyOn(FileTransaction.prototype, method).mockRejectedValue(ERROR);
    await rig.put({ '/a': value });
    // The delays are 1, 2, 4, 8 and 16 s.
    for (let second = 0; second < 31; second++) await rig.advance(1_000);
    expect(failing.mock.calls.length).toBe(6);
    await rig.put({ '/b': '2' });
    expect([rig.out('y'), rig.status('x')?.state, rig.status('y')?.state]).toEqual(['1', 'failed', state]);

    failing.mockRestore();
    await rig.advance(120_000);
    expect([rig.out('x'), rig.out('y')]).toEqual([value === 'bad' ? '1' : value, '2']);
  });
});
