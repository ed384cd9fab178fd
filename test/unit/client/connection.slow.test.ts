import {
  status as grpcStatus,
  Metadata,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { callError } from '../../../src/client/errors.ts';
import {
  AuthenticateResponse,
  AuthService,
  KVService,
  type LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseService,
  PutResponse,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { NO_RESPONSE } from '../../support/messages.ts';
import { closeLater, createClient, KEY, serve } from './servers.ts';

test('a login may take longer than a connection', async () => {
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, callback: sendUnaryData<AuthenticateResponse>) => {
          setTimeout(() => callback(null, AuthenticateResponse.create({ token: 't' })), 1_200);
        },
      },
    ],
    [
      KVService,
      { put: (_call: unknown, callback: sendUnaryData<PutResponse>) => callback(null, PutResponse.create()) },
    ],
  ]);
  closeLater(server);
  const credentials = { username: 'root', password: 'pw' };
  const client = createClient([server.endpoint], { dialTimeoutMs: 1_000, credentials });
  await expect(client.put({ key: KEY })).resolves.toMatchObject({ prevKv: undefined });
});

test('a lease is renewed with a new login if the server rejects the token', async () => {
  const rejected = ['first'];
  const tokens = ['first', 'second', 'third'];
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, callback: sendUnaryData<AuthenticateResponse>) =>
          callback(null, AuthenticateResponse.create({ token: tokens.shift() ?? 'none' })),
      },
    ],
    [
      LeaseService,
      {
        leaseKeepAlive: (stream: ServerDuplexStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>) => {
          const isRejected = rejected.includes(String(stream.metadata.get('token')[0]));
          const details = 'etcdserver: invalid auth token';
          stream.on('data', ({ ID }: LeaseKeepAliveRequest) => {
            if (isRejected) stream.emit('error', { code: grpcStatus.UNAUTHENTICATED, details });
            else stream.write(LeaseKeepAliveResponse.create({ ID, TTL: 10 }));
          });
        },
      },
    ],
  ]);
  closeLater(server);
  const client = createClient([server.endpoint], { credentials: { username: 'root', password: 'pw' } });
  const { signal } = new AbortController();
  const renew = () => client.keepAlive({ id: 1n, once: true, signal });
  await expect(renew()).resolves.toBe('renewed');
  rejected.push('second', 'third', 'none');
  // A server that rejects new tokens as well isn't retried forever.
  await expect(renew()).rejects.toThrow('invalid auth token');
  rejected.length = 0;
  await expect(renew()).resolves.toBe('renewed');
});

test('logs in again after a timeout, because a restored etcd never responds to an old token', async () => {
  const tokens = ['old', 'new'];
  const authenticate = (_call: unknown, callback: sendUnaryData<AuthenticateResponse>) =>
    callback(null, AuthenticateResponse.create({ token: tokens.shift() ?? 'none' }));
  const put = (call: ServerUnaryCall<unknown, PutResponse>, callback: sendUnaryData<PutResponse>) => {
    if (call.metadata.get('token')[0] === 'new') callback(null, PutResponse.create());
  };
  const server = await serve([
    [AuthService, { authenticate }],
    [KVService, { put }],
  ]);
  closeLater(server);
  const credentials = { username: 'root', password: 'pw' };
  const client = createClient([server.endpoint], { requestTimeoutMs: 1_000, credentials });
  await expect(client.put({ key: KEY })).rejects.toThrow('did not respond');
  await expect(client.put({ key: KEY })).resolves.toMatchObject({ prevKv: undefined });
});

test('an error of etcd keeps its reason, by which callers can tell a wrong password', async () => {
  const details = 'etcdserver: authentication failed, invalid user ID or password';
  const authenticate = (_call: unknown, callback: sendUnaryData<AuthenticateResponse>) =>
    callback({ code: grpcStatus.INVALID_ARGUMENT, details });
  const server = await serve([[AuthService, { authenticate }]]);
  closeLater(server);
  const client = createClient([server.endpoint], { credentials: { username: 'root', password: 'wrong' } });
  await expect(client.put({ key: KEY })).rejects.toMatchObject({
    code: 'invalid_argument',
    reason: 'authFailed',
    message: details,
  });
});

test('a call that had no time left after the login names its whole time limit', async () => {
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, callback: sendUnaryData<AuthenticateResponse>) => {
          setTimeout(() => callback(null, AuthenticateResponse.create({ token: 't' })), 1_700);
        },
      },
    ],
    [KVService, { put: () => undefined }],
  ]);
  closeLater(server);
  const credentials = { username: 'root', password: 'pw' };
  const client = createClient([server.endpoint], { requestTimeoutMs: 1_500, credentials });
  await expect(client.put({ key: KEY })).rejects.toThrow(`${server.endpoint} ${NO_RESPONSE} 1.5s`);
});

test('grpc-js prints nothing about a malformed header', async () => {
  const put = (_call: unknown, callback: sendUnaryData<PutResponse>) => callback(null, PutResponse.create());
  const server = await serve([[KVService, { put }]]);
  closeLater(server);
  await createClient([server.endpoint]).put({ key: KEY });
  const printed = vi.spyOn(console, 'error');
  onTestFinished(() => printed.mockRestore());
  Metadata.fromHttp2Headers({ via: 'ü' });
  expect(printed).not.toHaveBeenCalled();
});

test.each(['undefined', 'null'])('"%s" from grpc-js is not given as a reason', (reason) => {
  const error = new Error(`No connection established. Last error: ${reason}. Resolution note: `);
  const { message } = callError(Object.assign(error, { code: grpcStatus.UNAVAILABLE }), 'a:1');
  expect(message).toBe('a:1: the connection failed');
});
