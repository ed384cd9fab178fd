import {
  status as grpcStatus,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import type { ClientOptions } from '../../../src/client/pool.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { claimPort } from '../../support/ports.ts';

/** A gRPC server in this process, for what a real etcd can't be made to do. */
export interface FakeServer {
  readonly endpoint: string;
  stop(): void;
  /** Stops listening and tells its clients so, but completes the calls in progress. */
  shutDown(): void;
}

export async function serve(
  services: readonly (readonly [ServiceDefinition, UntypedServiceImplementation])[],
): Promise<FakeServer> {
  const server = new Server();
  for (const [definition, implementation] of services) server.addService(definition, implementation);
  const port = await claimPort();
  await new Promise<void>((resolve, reject) => {
    server.bindAsync(`127.0.0.1:${port}`, ServerCredentials.createInsecure(), (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
  return {
    endpoint: `127.0.0.1:${port}`,
    stop: () => server.forceShutdown(),
    shutDown: () => server.tryShutdown(() => {}),
  };
}

export const KEY = Buffer.from('k');
/** Nothing listens on this port. */
export const UNREACHABLE = '127.0.0.1:1';
export const header = (revision: number, clusterId = 7n, raftTerm = 2) => ({
  clusterId,
  memberId: 1n,
  revision,
  raftTerm,
});

/** Closes a client or a server when the current test ends. */
export function closeLater(opened: { close?(): void; stop?(): void }): void {
  onTestFinished(() => {
    opened.close?.();
    opened.stop?.();
  });
}

export function createClient(
  endpoints: readonly string[],
  options: Pick<ClientOptions, 'requestTimeoutMs' | 'dialTimeoutMs' | 'credentials' | 'retryUntilMs'> = {},
): Client {
  const client = new Client({ clock: new NodeClock(), random: new NodeRandom(), endpoints, ...options });
  closeLater(client);
  return client;
}

/** Fails a stream as a member does when it shuts down. */
export function breakStream(stream: { emit(event: 'error', error: object): boolean }): void {
  stream.emit('error', { code: grpcStatus.UNAVAILABLE, details: 'cut' });
}
