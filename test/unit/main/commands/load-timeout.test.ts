import { expect, test, vi } from 'vitest';
import type { ClusterClient } from '../../../../src/backends/etcdv3/client.ts';
import { openSource } from '../../../../src/backends/registry.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { silentLog } from '../../../../src/lib/io/index.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { LoadTimeout } from '../../../../src/main/commands/source.ts';
import { RangeResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { ManualClock } from '../../../support/clocks.ts';

const PAGES = 5;

/** A store whose pages each take `pageMs`, under a --timeout of 10 s. Reading the page `brokenPage` fails. */
async function slowStore(pageMs: number, brokenPage?: number) {
  const [clock, abort] = [new ManualClock(), new AbortController()];
  const timeout = new LoadTimeout(abort, clock, 10_000);
  const header = { revision: 9 };
  const client: ClusterClient = {
    range: async ({ key }) => RangeResponse.fromPartial({ header, count: key?.includes('/') ? PAGES : 0 }),
    async encodedRange({ key = Buffer.of(), rangeEnd = Buffer.of() }, { signal }) {
      const encode = (fields: object) =>
        Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({ header, ...fields })).finish());
      if (rangeEnd.length === 0 || !key.includes('/a/')) return encode({});
      const page = Number.parseInt(`0${key.toString().slice('/a/'.length)}`, 10) + 1;
      if (page === brokenPage) throw new ConfetdError('unavailable', 'connection lost');
      clock.advance(pageMs);
      signal.throwIfAborted();
      return encode({ kvs: [{ key: Buffer.from(`/a/${page}`) }], more: page < PAGES });
    },
    watch: vi.fn(),
    status: vi.fn(),
    close: () => {},
  };
  const source = await openSource(
    { type: 'etcdv3', endpoints: ['http://store'] },
    {
      clock,
      random: new NodeRandom(),
      log: silentLog,
      env: {},
      watch: vi.fn(),
      embedded: vi.fn(),
      clusterClient: async () => client,
      onProgress: () => timeout.extend(),
    },
  );
  return { clock, timer: timeout.start(), load: () => source.load(['/a'], abort.signal) };
}

test('a load may take longer than --timeout while pages arrive', async () => {
  const { clock, timer, load } = await slowStore(6_000);
  expect((await load()).pairs).toHaveLength(PAGES);
  timer.cancel();
  await load();
  expect(clock.timers).toBe(0);
});

test('a single page may not', async () => {
  await expect((await slowStore(11_000)).load()).rejects.toThrow('no response within --timeout');
});

test('loads that keep failing halfway time out', async () => {
  const { load } = await slowStore(3_000, 3);
  await expect(load()).rejects.toThrow('connection lost');
  await expect(load()).rejects.toThrow('connection lost');
  await expect(load()).rejects.toThrow('no response within --timeout');
});
