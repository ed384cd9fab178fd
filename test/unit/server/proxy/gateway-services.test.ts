import { expect, onTestFinished, test } from 'vitest';
import type { ProxyOptions } from '../../../../src/server/proxy/proxy.ts';
import { READ_ONLY } from '../../../../src/server/proxy/read-only.ts';
import { postForChunks } from '../../../support/http-chunks.ts';
import { Harness } from '../harness.ts';
import { ProxyHarness } from './harness.ts';

const key = btoa('a');

async function start(options?: Partial<ProxyOptions>) {
  const member = await Harness.start();
  const proxy = await ProxyHarness.start([`http://127.0.0.1:${member.port}`], options);
  onTestFinished(async () => {
    await proxy.stop();
    await member.stop();
  });
  const post = async (path: string, request: object) => {
    const response = await fetch(`${proxy.url}${path}`, { method: 'POST', body: JSON.stringify(request) });
    return [response.status, await response.json()];
  };
  return { proxy, post };
}

test("JSON is translated to gRPC, with the member's errors, and each message of a stream is one chunk", async () => {
  const { proxy, post } = await start();
  const value = btoa('v'.repeat(500_000));
  expect(await post('/v3/kv/put', { key, value })).toMatchObject([200, { header: { revision: '2' } }]);
  expect(await post('/v3beta/kv/range', { key })).toMatchObject([200, { kvs: [{ value }] }]);
  expect(await post('/v3/kv/range', {})).toMatchObject([400, { message: 'etcdserver: key is not provided' }]);
  expect(await post('/v3/render/status', {})).toMatchObject([404, { code: 5 }]);
  const chunks = await postForChunks(
    `${proxy.url}/v3/watch`,
    { create_request: { key, start_revision: 2 } },
    2,
  );
  expect(chunks.map((chunk) => JSON.parse(chunk).result)).toMatchObject([
    { created: true },
    { events: [{ kv: { value } }] },
  ]);
});

test('a read-only proxy serves the reads of the gateway, and no writes', async () => {
  const { post } = await start({ readOnly: true });
  expect(await post('/v3/kv/txn', { success: [{ request_range: { key } }] })).toMatchObject([200, {}]);
  const refused = { message: expect.stringContaining(READ_ONLY) };
  expect(await post('/v3/kv/put', { key })).toMatchObject([403, refused]);
  expect(await post('/v3/kv/txn', { failure: [{ request_put: { key } }] })).toMatchObject([403, refused]);
  expect(await post('/v3/render/pause', {})).toMatchObject([403, refused]);
  expect(await post('/v3/lease/keepalive', { ID: 1 })).toMatchObject([403, { error: refused }]);
});
