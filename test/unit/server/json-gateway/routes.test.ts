import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PutRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import { BODY_TOO_LONG } from '../../../support/messages.ts';
import { until } from '../../../support/until.ts';
import { Harness } from '../harness.ts';

const base64 = (text: string) => Buffer.from(text).toString('base64');

describe('the JSON gateway', () => {
  let harness: Harness;
  let registry: Registry;
  beforeEach(async () => {
    registry = new Registry();
    harness = await Harness.start({
      registry,
      limits: { maxRequestBytes: 100_000, watchBufferBytes: 50_000 },
    });
  });
  afterEach(() => harness.stop());

  const post = async (path: string, body: string, headers: Record<string, string> = {}) => {
    const response = await fetch(`${harness.url}/v3${path}`, { method: 'POST', body, headers });
    const text = await response.text();
    return [response.status, text.startsWith('{') ? JSON.parse(text) : text];
  };
  /** Resolves when the headers have arrived. */
  const open = async (path: string, body: string): Promise<IncomingMessage> => {
    const call = request(`${harness.url}/v3${path}`, { method: 'POST' });
    call.on('error', () => {});
    call.end(body);
    const [response] = (await once(call, 'response')) as [IncomingMessage];
    response.on('error', () => {});
    return response;
  };
  const put = (value: string) =>
    harness.member.put(PutRequest.fromPartial({ key: Buffer.from('a'), value: Buffer.from(value) }));
  const WATCH = `{"create_request":{"key":"${base64('a')}"}}`;

  test('rejects requests that are too large, with a message', async () => {
    const message = (value: string) => post('/kv/put', `{"key":"YQ==","value":"${value}"}`);
    expect(await message('YWFh'.repeat(34_000))).toEqual([
      400,
      expect.objectContaining({ code: 3, message: 'etcdserver: request is too large' }),
    ]);
    expect(await message('YWFh'.repeat(270_000))).toEqual([
      429,
      expect.objectContaining({ code: 8, message: expect.stringMatching(/^grpc: received message larger/) }),
    ]);
    expect(await message('YWFh'.repeat(400_000))).toEqual([
      400,
      expect.objectContaining({ code: 3, message: `${BODY_TOO_LONG} 1248576 bytes` }),
    ]);
    expect(await post('/kv/txn', `{"compare":[${'{},'.repeat(20_000)}{}]}`)).toEqual([
      400,
      expect.objectContaining({ code: 3, message: expect.stringMatching(/16400 JSON/) }),
    ]);
    expect(harness.member.revision).toBe(1);
  });

  test('rejects transactions that are nested too deeply, with a message', async () => {
    const body = `${'{"success":[{"request_txn":'.repeat(100)}{}${'}]}'.repeat(100)}`;
    expect(await post('/kv/txn', body)).toEqual([
      400,
      expect.objectContaining({ code: 3, message: expect.stringContaining('more than 49 levels') }),
    ]);
  });

  test('does not reveal internal errors', async () => {
    harness.member.failures.set('put', new Error('secret'));
    expect(await post('/kv/put', '{"key":"YQ=="}')).toEqual([
      500,
      expect.objectContaining({ code: 13, message: expect.stringContaining("see the daemon's log") }),
    ]);
  });

  test('ends streams that require a leader when there is none', async () => {
    harness.member.leader = 0n;
    const required = { 'Grpc-Metadata-hasleader': 'true' };
    const error = { code: 14, error: 'etcdserver: no leader', message: 'etcdserver: no leader' };
    expect(await post('/kv/put', '{"key":"YQ=="}', required)).toEqual([503, error]);
    const status = {
      grpc_code: 14,
      http_code: 503,
      message: 'etcdserver: no leader',
      http_status: 'Service Unavailable',
    };
    for (const path of ['/watch', '/lease/keepalive', '/maintenance/snapshot'])
      expect(await post(path, '{}', required), path).toEqual([503, { error: status }]);
  });

  test('renews each lease in the body, in order, and ends', async () => {
    await post('/lease/grant', '{"ID":7,"TTL":60}');
    const response = await open('/lease/keepalive', '{"ID":7}{"ID":8} {"ID":"7"}');
    const lines: unknown[] = [];
    for await (const line of createInterface(response)) lines.push(JSON.parse(line).result.ID);
    expect(lines).toEqual(['7', '8', '7']);
    expect(await post('/lease/keepalive', '')).toEqual([200, '']);
    expect((await registry.scrape()).body).toContain(
      'grpc_server_handled_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Lease",grpc_method="LeaseKeepAlive",grpc_code="OK"} 2',
    );
  });

  test('cancels a watcher when its client disconnects', async () => {
    const response = await open('/watch', WATCH);
    expect(harness.member.watchers.size).toBe(1);
    response.destroy();
    await until(() => harness.member.watchers.size === 0);
  });

  test('notifies watchers of a shutdown', async () => {
    const response = await open('/watch', WATCH);
    const lines: unknown[] = [];
    const read = (async () => {
      for await (const line of createInterface(response)) lines.push(JSON.parse(line));
    })();
    await harness.api.close();
    await read;
    expect(lines).toEqual([
      { result: expect.objectContaining({ created: true }) },
      { error: expect.objectContaining({ grpc_code: 14, message: 'etcdserver: server stopped' }) },
    ]);
  });

  test('sends events as fast as the client receives them, and each one once', async () => {
    const response = await open('/watch', WATCH);
    response.pause();
    const [watcher] = harness.member.watchers;
    let count = 0;
    // The sockets buffer a few megabytes.
    while (watcher?.stopped !== true) {
      await put(`${count++}`.padEnd(20_000));
      await new Promise((resolve) => setImmediate(resolve));
    }
    for (let more = 0; more < 50; more++) await put(`${count++}`.padEnd(20_000));
    expect(watcher.position).toBeLessThan(harness.member.revision - 40);
    const values: number[] = [];
    for await (const line of createInterface(response)) {
      for (const { kv } of JSON.parse(line).result.events ?? [])
        values.push(Number(Buffer.from(kv.value, 'base64').toString()));
      if (values.length === count) break;
    }
    expect(values).toEqual(Array.from({ length: count }, (_, number) => number));
  });
});
