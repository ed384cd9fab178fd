import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNodes } from '../../../../src/render/backends/http-nodes.js';
import { type LookupSrv, nodeFinder } from '../../../../src/render/backends/srv.js';
import { ManualClock } from '../../../support/clocks.js';

const SRV = { record: '_etcd._tcp.test', prefix: '' };
const answer = (name: string, port = 1) => [{ name, port, priority: 0, weight: 0 }];

test('the record is read at most every 2 s, and only a usable answer replaces the nodes', async () => {
  const clock = new ManualClock();
  const lookup = vi
    .fn<LookupSrv>()
    .mockResolvedValueOnce(answer('a'))
    .mockRejectedValueOnce(new Error('timeout'))
    .mockResolvedValueOnce(answer('.'))
    .mockResolvedValueOnce(answer('user@b'))
    .mockResolvedValueOnce(answer('c.'));
  const find = nodeFinder(SRV, clock, lookup);
  for (const node of ['a:1', 'a:1', 'a:1', 'a:1', 'c:1']) {
    expect([await find?.(), await find?.()]).toEqual([[node], [node]]);
    clock.advance(2_000);
  }
  expect(lookup).toHaveBeenCalledTimes(5);
});

test('an HTTP backend moves to the new nodes after no node has answered', async () => {
  const server = createServer((_request, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const clock = new ManualClock();
  const findNodes = nodeFinder(SRV, clock, async () =>
    answer('127.0.0.1', (server.address() as AddressInfo).port),
  );
  const http = new HttpNodes(['127.0.0.1:1'], { scheme: 'http', clock, tls: undefined, findNodes });
  onTestFinished(() => {
    http.close();
    server.close();
  });
  const send = () => http.send({ path: '/' }, new AbortController().signal);
  await expect(send()).rejects.toThrow('nothing listens there');
  expect(await send()).toMatchObject({ status: 200 });
});
