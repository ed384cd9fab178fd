import { expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { Daemon, directoryWith } from '../../support/daemon.ts';

const COUNT = 3_000;

test('a rollback after a large deletion reads few old keys to show it, and gives the store time to find all', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const old = Object.fromEntries(Array.from({ length: COUNT }, (_, index) => [`k${index}`, 'v']));
  const directory = directoryWith({ 'keys.json': JSON.stringify({ old }) });
  const stored = await daemon.confetctl('apply', '--check=false', '--batches', `${directory}/keys.json`);
  expect(stored).toMatchObject({ code: 0 });
  await daemon.confetctl('del', '--prefix', '/old/');

  using range = vi.spyOn(Client.prototype, 'range');
  const pageSizes = (): number[] =>
    range.mock.settledResults.map((result) => (result.type === 'fulfilled' ? result.value.kvs.length : 0));
  const [, revision = ''] =
    /--revision (\d+)/.exec((await daemon.confetctl('rollback', '/old')).stdout) ?? [];
  expect(pageSizes().reduce((sum, size) => sum + size)).toBeLessThan(100);
  const { stdout } = await daemon.confetctl('rollback', '/old', '--revision', revision);
  expect(stdout).toContain(`${COUNT} put`);
  const last = range.mock.calls.findLastIndex(([request]) => request.revision === Number(revision));
  expect(range.mock.contexts[last]).toHaveProperty('requestTimeoutMs', 60_000);
});
