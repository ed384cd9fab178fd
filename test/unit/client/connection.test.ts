import { status as grpcStatus, type ServerDuplexStream, type sendUnaryData } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  AuthenticateResponse,
  AuthService,
  KVService,
  type LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseService,
  PutResponse,
} from '../../../src/proto/generated/etcd_rpc.js';
import { clientOf, closeLater, KEY, serve } from './servers.js';

test('a login may take longer than a connection', async () => {
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, answer: sendUnaryData<AuthenticateResponse>) => {
          setTimeout(() => answer(null, AuthenticateResponse.create({ token: 't' })), 1_200);
        },
      },
    ],
    [
      KVService,
      { put: (_call: unknown, answer: sendUnaryData<PutResponse>) => answer(null, PutResponse.create()) },
    ],
  ]);
  closeLater(server);
  const login = { username: 'root', password: 'pw' };
  const client = clientOf([server.endpoint], { dialTimeoutMs: 1_000, login });
  await expect(client.put({ key: KEY })).resolves.toMatchObject({ prevKv: undefined });
});

test('a lease is renewed with a new login if the server refuses the token', async () => {
  const refused = ['first'];
  const tokens = ['first', 'second', 'third'];
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, answer: sendUnaryData<AuthenticateResponse>) =>
          answer(null, AuthenticateResponse.create({ token: tokens.shift() ?? 'none' })),
      },
    ],
    [
      LeaseService,
      {
        leaseKeepAlive: (stream: ServerDuplexStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>) => {
          const isRefused = refused.includes(String(stream.metadata.get('token')[0]));
          const details = 'etcdserver: invalid auth token';
          stream.on('data', ({ ID }: LeaseKeepAliveRequest) => {
            if (isRefused) stream.emit('error', { code: grpcStatus.UNAUTHENTICATED, details });
            else stream.write(LeaseKeepAliveResponse.create({ ID, TTL: 10 }));
          });
        },
      },
    ],
  ]);
  closeLater(server);
  const client = clientOf([server.endpoint], { login: { username: 'root', password: 'pw' } });
  const { signal } = new AbortController();
  const renew = () => client.keepAlive({ id: 1n, once: true, signal });
  await expect(renew()).resolves.toBe('renewed');
  refused.push('second', 'third', 'none');
  // A server that refuses new tokens as well isn't asked forever.
  await expect(renew()).rejects.toThrow('invalid auth token');
  refused.length = 0;
  await expect(renew()).resolves.toBe('renewed');
});

test('a call that had no time left after the login names its whole time limit', async () => {
  const server = await serve([
    [
      AuthService,
      {
        authenticate: (_call: unknown, answer: sendUnaryData<AuthenticateResponse>) => {
          setTimeout(() => answer(null, AuthenticateResponse.create({ token: 't' })), 1_700);
        },
      },
    ],
    [KVService, { put: () => undefined }],
  ]);
  closeLater(server);
  const login = { username: 'root', password: 'pw' };
  const client = clientOf([server.endpoint], { requestTimeoutMs: 1_500, login });
  await expect(client.put({ key: KEY })).rejects.toThrow(`${server.endpoint} did not respond within 1.5s`);
});
