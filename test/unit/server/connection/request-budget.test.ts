import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KVService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { framed } from '../../../../src/proto/grpc-framing.ts';
import { RequestBudget } from '../../../../src/server/connection/request-budget.ts';
import { Harness } from '../harness.ts';

test('evicts the oldest requests, as many as needed, and never the one that grows', () => {
  const budget = new RequestBudget(100);
  const evicted: string[] = [];
  const request = (name: string) => ({ evict: () => void evicted.push(name) });
  const [a, b, c, d] = [request('a'), request('b'), request('c'), request('d')];
  for (const pending of [a, b, c, d]) budget.set(pending, 25);
  budget.set(a, 50);
  expect(evicted).toEqual(['b']);
  budget.set(c, 0);
  budget.set(d, 500);
  expect(evicted).toEqual(['b', 'a']);
});

test('visits no other request while there is room', () => {
  const budget = new RequestBudget(100);
  const keys = vi.spyOn(Map.prototype, 'keys');
  budget.set({ evict() {} }, 100);
  const iterations = keys.mock.calls.length;
  keys.mockRestore();
  expect(iterations).toBe(0);
});

test('unfinished requests over HTTP/1 and HTTP/2 share the budget, and give way to those that finish', async () => {
  const harness = await Harness.start({ requestBudgetBytes: 100_000 });
  const session = connectHttp2(harness.url);
  const socket = connect(harness.port, '127.0.0.1');
  const recorded = vi.spyOn(RequestBudget.prototype, 'set');
  onTestFinished(async () => {
    recorded.mockRestore();
    session.destroy();
    socket.destroy();
    await harness.stop();
  });

  socket.write(`POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nContent-Length: 99999\r\n\r\n${' '.repeat(60_000)}`);
  await expect.poll(() => recorded.mock.lastCall?.[1]).toBeGreaterThan(60_000);
  const call = session.request({
    ':method': 'POST',
    ':path': KVService.put.path,
    'content-type': 'application/grpc',
  });
  const reset = once(call, 'error');
  call.write(framed(Buffer.alloc(99_999)).subarray(0, 60_000));
  expect(await text(socket)).toMatch(/^HTTP\/1.1 429 .*too many unfinished requests/s);

  const body = `{"key":"YQ=="${' '.repeat(90_000)}}`;
  expect((await fetch(`${harness.url}/v3/kv/range`, { method: 'POST', body })).status).toBe(200);
  await reset;
  expect(call.rstCode).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
});
