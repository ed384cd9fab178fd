import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNodes } from '../../../src/backends/http-nodes.ts';
import { nodeFinder } from '../../../src/backends/srv.ts';
import type { Dns } from '../../../src/lib/io/dns.ts';
import { ManualClock } from '../../support/clocks.ts';

const SRV = { record: '_etcd._tcp.test', prefix: '' };
const answer = (host: string, port = 1) => [{ host, port }];
const dnsWith = (srv: Dns['srv']): Dns => ({ srv, addresses: async () => [] });

test('the record is read at most every 2 s, and only a usable answer replaces the nodes', async () => {
  const clock = new ManualClock();
  const lookup = vi
    .fn<Dns['srv']>()
    .mockResolvedValueOnce(answer('a'))
    .mockRejectedValueOnce(new Error('timeout'))
    .mockResolvedValueOnce(answer(''))
    .mockResolvedValueOnce(answer('user@b'))
    .mockResolvedValueOnce(answer('c'));
  const find = nodeFinder(SRV, clock, dnsWith(lookup));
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
  const findNodes = nodeFinder(
    SRV,
    clock,
    dnsWith(async () => answer('127.0.0.1', (server.address() as AddressInfo).port)),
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
