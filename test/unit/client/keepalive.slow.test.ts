import type { ServerDuplexStream } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  LeaseService,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { breakStream, closeLater, createClient, type FakeServer, serve, UNREACHABLE } from './servers.ts';

type Stream = ServerDuplexStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

async function leaseServer(
  respond: (renewal: number, stream: Stream, id: bigint) => void,
): Promise<FakeServer> {
  let renewals = 0;
  const server = await serve([
    [
      LeaseService,
      {
        leaseKeepAlive: (stream: Stream) => {
          stream.on('error', () => {});
          stream.on('data', ({ ID }: LeaseKeepAliveRequest) => respond(++renewals, stream, ID));
        },
        leaseGrant: () => {},
        leaseRevoke: () => {},
        leaseTimeToLive: () => {},
        leaseLeases: () => {},
      },
    ],
  ]);
  closeLater(server);
  return server;
}

test('renews over a broken stream, until the lease is gone', async () => {
  const renewed: number[] = [];
  const server = await leaseServer((renewal, stream, ID) => {
    if (renewal === 2) breakStream(stream);
    else stream.write({ header: undefined, ID, TTL: renewal < 4 ? 1 : 0 });
  });
  const client = createClient([server.endpoint]);
  const { signal } = new AbortController();
  const end = await client.keepAlive({ id: 5n, signal, renewed: ({ TTL }) => renewed.push(TTL) });
  expect(end).toBe('expired');
  expect(renewed).toEqual([1, 1]);
});

test('with once, renews a single time, or fails without a retry', async () => {
  const server = await leaseServer((_renewal, stream, ID) => stream.write({ header: undefined, ID, TTL: 7 }));
  const { signal } = new AbortController();
  const renewed: number[] = [];
  const options = {
    id: 5n,
    signal,
    once: true,
    renewed: ({ TTL }: LeaseKeepAliveResponse) => renewed.push(TTL),
  };
  expect(await createClient([server.endpoint]).keepAlive(options)).toBe('renewed');
  expect(renewed).toEqual([7]);
  await expect(createClient([UNREACHABLE], { dialTimeoutMs: 50 }).keepAlive(options)).rejects.toMatchObject({
    code: 'unavailable',
  });
});

test('with once, fails over from an endpoint that does not respond, so that another one can renew the lease', async () => {
  const hung = await leaseServer(() => {});
  const healthy = await leaseServer((_renewal, stream, ID) =>
    stream.write({ header: undefined, ID, TTL: 7 }),
  );
  const client = createClient([hung.endpoint, healthy.endpoint], { requestTimeoutMs: 200 });
  const options = { id: 5n, signal: new AbortController().signal, once: true };
  await expect(client.keepAlive(options)).rejects.toMatchObject({ code: 'deadline_exceeded' });
  expect(await client.keepAlive(options)).toBe('renewed');
});

test('an abort stops the renewals', async () => {
  const abort = new AbortController();
  const server = await leaseServer((_renewal, stream, ID) => {
    stream.write({ header: undefined, ID, TTL: 60 }, () => abort.abort());
  });
  expect(await createClient([server.endpoint]).keepAlive({ id: 5n, signal: abort.signal })).toBe('stopped');
});
