import { status as grpcStatus, type ServerUnaryCall, type sendUnaryData } from '@grpc/grpc-js';
import { describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../src/lib/errors.ts';
import {
  AuthenticateResponse,
  AuthService,
  KVService,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '../../../src/proto/generated/etcd_rpc.ts';
import {
  RenderService,
  RenderStatusResponse,
  RenderWaitResponse,
} from '../../../src/proto/generated/render.ts';
import { modifiedAt, putOp, rangeOp } from '../../../src/proto/index.ts';
import { closeLater, createClient, type FakeServer, header, KEY, serve, UNREACHABLE } from './servers.ts';

interface Behavior {
  /** Responds to a call by its number, from 1: a revision, or a status to fail with. */
  readonly kv: (
    call: number,
    caller: string,
    hasLeader: string | undefined,
  ) => number | { readonly code: grpcStatus; readonly details: string } | 'hang';
}

async function kvServer(behavior: Behavior): Promise<FakeServer & { readonly calls: () => number }> {
  let calls = 0;
  const respond = <Response>(
    call: ServerUnaryCall<unknown, unknown>,
    make: (revision: number) => Response,
    callback: sendUnaryData<Response>,
  ): void => {
    calls++;
    const outcome = behavior.kv(calls, call.getPeer(), call.metadata.get('hasleader')[0]?.toString());
    if (outcome === 'hang') return;
    if (typeof outcome === 'number') callback(null, make(outcome));
    else callback(outcome);
  };
  const server = await serve([
    [
      KVService,
      {
        range: (call: ServerUnaryCall<unknown, unknown>, callback: sendUnaryData<RangeResponse>) =>
          respond(call, (revision) => RangeResponse.fromPartial({ header: header(revision) }), callback),
        put: (call: ServerUnaryCall<unknown, unknown>, callback: sendUnaryData<PutResponse>) =>
          respond(call, (revision) => PutResponse.fromPartial({ header: header(revision) }), callback),
        deleteRange: () => {},
        txn: (call: ServerUnaryCall<unknown, unknown>, callback: sendUnaryData<TxnResponse>) =>
          respond(call, (revision) => TxnResponse.fromPartial({ header: header(revision) }), callback),
        compact: () => {},
      },
    ],
  ]);
  closeLater(server);
  return { ...server, calls: () => calls };
}

describe('calls', () => {
  const unavailable = { code: grpcStatus.UNAVAILABLE, details: 'etcdserver: no leader' };
  const persistent = { requestTimeoutMs: 1_000, retryUntilMs: () => Number.POSITIVE_INFINITY };
  const leaderless: Behavior = { kv: (_call, _caller, hasLeader) => (hasLeader ? unavailable : 'hang') };

  test.each(['range', 'put'] as const)('%s leaves a member without a leader at once', async (name) => {
    const [bad, good] = [await kvServer(leaderless), await kvServer({ kv: () => 9 })];
    const response = await createClient([bad.endpoint, good.endpoint])[name]({ key: KEY });
    expect([response.header?.revision, bad.calls(), good.calls()]).toEqual([9, 1, 1]);
  });

  test('if no member has a leader, a write waits for one, and a read that needs none is answered', async () => {
    const electing: Behavior = {
      kv: (call, _caller, hasLeader) => (!hasLeader ? 1 : call < 4 ? unavailable : 9),
    };
    const client = createClient([(await kvServer(electing)).endpoint, (await kvServer(electing)).endpoint]);
    expect((await client.range({ key: KEY, serializable: true })).header?.revision).toBe(1);
    expect((await client.put({ key: KEY })).header?.revision).toBe(9);
  });

  test("a member's refusal doesn't hide that a write may have been applied by the next one", async () => {
    const [bad, hung] = [await kvServer(leaderless), await kvServer({ kv: () => 'hang' })];
    const written = createClient([bad.endpoint, hung.endpoint], persistent).put({ key: KEY });
    await expect(written).rejects.toMatchObject({ code: 'deadline_exceeded' });
    expect(hung.calls()).toBe(1);
  });

  test('with time for retries, a read that times out is repeated at the next endpoint', async () => {
    const [hung, good] = [await kvServer({ kv: () => 'hang' }), await kvServer({ kv: () => 9 })];
    const response = await createClient([hung.endpoint, good.endpoint], persistent).range({ key: KEY });
    expect(response.header?.revision).toBe(9);
  });

  test.each([
    [{ compare: [modifiedAt(KEY, 0)], success: [rangeOp({ key: KEY })] }, 'fulfilled'],
    [{ failure: [putOp({ key: KEY })] }, 'fulfilled'],
    [{ compare: [modifiedAt(KEY, 0)], failure: [putOp({ key: KEY })] }, 'rejected'],
    [{ success: [putOp({ key: KEY })] }, 'rejected'],
  ])("a transaction is repeated only if it can't write: %#", async (request, status) => {
    const bad = await kvServer({ kv: () => ({ ...unavailable, details: 'etcdserver: server stopped' }) });
    const client = createClient([bad.endpoint, (await kvServer({ kv: () => 9 })).endpoint]);
    expect(await Promise.allSettled([client.txn(request)])).toMatchObject([{ status }]);
  });

  test('an endpoint that nobody listens on is skipped, for writes too', async () => {
    const server = await kvServer({ kv: () => 5 });
    const response = await createClient([UNREACHABLE, server.endpoint]).put({ key: KEY });
    expect(response.header?.revision).toBe(5);
  });

  test('a write skips an endpoint that has shut down since the client connected to it', async () => {
    // The login comes between the connection and the write, so it can place the shutdown there.
    const logins = (before: () => void) =>
      [
        AuthService,
        {
          authenticate(_call: unknown, callback: sendUnaryData<AuthenticateResponse>) {
            before();
            callback(null, AuthenticateResponse.fromPartial({ token: 't' }));
          },
        },
      ] as const;
    const put = (_call: unknown, callback: sendUnaryData<PutResponse>) =>
      callback(null, PutResponse.fromPartial({ header: header(5) }));
    const leaving: FakeServer = await serve([logins(() => leaving.shutDown())]);
    const staying = await serve([logins(() => {}), [KVService, { put }]]);
    for (const server of [leaving, staying]) closeLater(server);
    const credentials = { username: 'u', password: 'p' };
    const client = createClient([leaving.endpoint, staying.endpoint], { credentials });
    expect((await client.put({ key: KEY })).header?.revision).toBe(5);
  });

  test('a read fails over to the next endpoint when one is unavailable', async () => {
    const bad = await kvServer({ kv: () => unavailable });
    const good = await kvServer({ kv: () => 9 });
    const response = await createClient([bad.endpoint, good.endpoint]).range({ key: KEY });
    expect(response.header?.revision).toBe(9);
    expect(bad.calls()).toBe(1);
  });

  test('a read outlives a short unavailability of the only endpoint', async () => {
    const server = await kvServer({ kv: (call) => (call < 4 ? unavailable : 3) });
    expect((await createClient([server.endpoint]).range({ key: KEY })).header?.revision).toBe(3);
  });

  test('a write whose outcome is unknown is never sent again', async () => {
    for (const outcome of [{ ...unavailable, details: 'etcdserver: request timed out' }, 'hang'] as const) {
      const bad = await kvServer({ kv: () => outcome });
      const good = await kvServer({ kv: () => 9 });
      const client = createClient([bad.endpoint, good.endpoint], persistent);
      await expect(client.put({ key: KEY })).rejects.toMatchObject({
        code: outcome === 'hang' ? 'deadline_exceeded' : 'unavailable',
      });
      expect([bad.calls(), good.calls()]).toEqual([1, 0]);
    }
  });

  test("an error has the server's message and its code, and is not repeated", async () => {
    const details = 'etcdserver: requested lease not found';
    const server = await kvServer({ kv: () => ({ code: grpcStatus.NOT_FOUND, details }) });
    await expect(createClient([server.endpoint]).range({ key: KEY })).rejects.toMatchObject({
      code: 'not_found',
      message: details,
    });
    expect(server.calls()).toBe(1);
  });

  test('if no endpoint is reachable, the error names each one and its reason', async () => {
    const client = createClient([UNREACHABLE, '127.0.0.1:2'], { dialTimeoutMs: 100 });
    await expect(client.put({ key: KEY })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(/127\.0\.0\.1:1: .*ECONNREFUSED.*127\.0\.0\.1:2: .*ECONNREFUSED/),
    });
  });

  test('after a timeout, the next call goes to another endpoint', async () => {
    const hung = await kvServer({ kv: () => 'hang' });
    const good = await kvServer({ kv: () => 9 });
    const client = createClient([hung.endpoint, good.endpoint], { requestTimeoutMs: 1_000 });
    await expect(client.range({ key: KEY })).rejects.toMatchObject({ code: 'deadline_exceeded' });
    expect((await client.range({ key: KEY })).header?.revision).toBe(9);
  });

  test("a read whose last attempt times out rejects with the server's earlier error", async () => {
    const server = await kvServer({ kv: (call) => (call === 1 ? unavailable : 'hang') });
    const client = createClient([server.endpoint], { requestTimeoutMs: 1_000 });
    await expect(client.range({ key: KEY })).rejects.toMatchObject({
      code: 'unavailable',
      message: 'etcdserver: no leader',
    });
    expect(server.calls()).toBe(2);
  });

  test('duplicate endpoints are tried only once', async () => {
    const bad = await kvServer({ kv: () => unavailable });
    const good = await kvServer({ kv: () => 9 });
    const twice = [bad.endpoint, `http://${bad.endpoint}`, bad.endpoint, good.endpoint];
    await createClient(twice).range({ key: KEY });
    expect(bad.calls()).toBe(1);
  });

  test('a host name is dialed again after a failure, because it may resolve to another member', async () => {
    const callers = new Set<string>();
    const server = await kvServer({
      kv: (call, caller) => {
        callers.add(caller);
        return call % 2 === 1 ? unavailable : 9;
      },
    });
    const byName = server.endpoint.replace('127.0.0.1', 'localhost');
    expect((await createClient([byName]).range({ key: KEY })).header?.revision).toBe(9);
    expect(callers.size).toBe(2);
    // An address is one member, whose connection is kept.
    callers.clear();
    expect((await createClient([server.endpoint]).range({ key: KEY })).header?.revision).toBe(9);
    expect([server.calls(), callers.size]).toEqual([4, 1]);
  });

  test('requireLeader sets the hasleader metadata', async () => {
    const received: (string | undefined)[] = [];
    const server = await kvServer({
      kv: (_call, _caller, hasLeader) => {
        received.push(hasLeader);
        return 9;
      },
    });
    const client = createClient([server.endpoint]);
    await client.range({ key: KEY }, { requireLeader: true });
    await client.range({ key: KEY });
    expect(received).toEqual(['true', undefined]);
  });

  test('the wait for a render goes to the daemon that responded, and to no other', async () => {
    const hosts: string[] = [];
    const daemon = async (name: string, code: grpcStatus | undefined) => {
      const server = await serve([
        [
          RenderService,
          {
            status: (_call: unknown, callback: sendUnaryData<RenderStatusResponse>) =>
              callback(null, RenderStatusResponse.fromPartial({ source: name })),
            wait: (_call: unknown, callback: sendUnaryData<RenderWaitResponse>) => {
              hosts.push(name);
              if (code === undefined) callback(null, RenderWaitResponse.fromPartial({}));
              else callback({ code, details: 'going away' });
            },
          },
        ],
      ]);
      closeLater(server);
      return server.endpoint;
    };
    const endpoints = [UNREACHABLE, await daemon('a', grpcStatus.UNAVAILABLE), await daemon('b', undefined)];
    const client = createClient(endpoints);
    expect((await client.renderStatus()).source).toBe('a');
    await expect(client.renderWait(5, 1_000)).rejects.toMatchObject({ code: 'unavailable' });
    expect(hosts).toEqual(['a']);
  });

  test('during a wait, the status may take longer than other requests', async () => {
    const callbacks: sendUnaryData<RenderStatusResponse>[] = [];
    const status = (_call: unknown, callback: (typeof callbacks)[number]) => void callbacks.push(callback);
    const server = await serve([[RenderService, { status }]]);
    closeLater(server);
    const connect = (endpoint: string) => createClient([endpoint], { requestTimeoutMs: 1_000 });
    const answer = connect(server.endpoint).renderStatus({}, 60_000);
    await expect.poll(() => callbacks).toHaveLength(1);
    await expect(connect(UNREACHABLE).renderStatus({}, 600_000)).rejects.toThrow();
    await expect(connect(server.endpoint).renderStatus()).rejects.toThrow();
    callbacks[0]?.(null, RenderStatusResponse.fromPartial({ source: 'late' }));
    expect((await answer).source).toBe('late');
  });

  test.each([
    [0, { code: 'cancelled', message: 'time is up' }],
    [1, { code: 'unavailable', message: unavailable.details }],
  ])('an abort ends a call that has failed %i times with %j', async (failures, error) => {
    const server = await kvServer({ kv: (call) => (call <= failures ? unavailable : 'hang') });
    const abort = new AbortController();
    const call = createClient([server.endpoint]).range({ key: KEY }, { signal: abort.signal });
    const rejected = expect(call).rejects.toMatchObject(error);
    while (server.calls() <= failures) await new Promise((resolve) => setImmediate(resolve));
    abort.abort(new ConfetdError('source', 'time is up'));
    await rejected;
  });

  test('an abort before there is a connection is explained by its reason', async () => {
    const signal = AbortSignal.abort(new ConfetdError('source', 'no response within --timeout'));
    await expect(createClient([UNREACHABLE]).range({ key: KEY }, { signal })).rejects.toThrow(
      'no response within --timeout',
    );
  });
});
