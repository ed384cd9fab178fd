import { once } from 'node:events';
import { connect } from 'node:net';
import { createClient } from '@redis/client';
import { Child } from './child.ts';
import { claimPort, eventually, scratch } from './daemon.ts';
import { peer } from './peers.ts';

/** A running redis-server. */
export interface Redis {
  /** `127.0.0.1:PORT` */
  readonly node: string;
  put(key: string, value: string): Promise<void>;
  delete(key: string): Promise<void>;
  /** Sends SIGKILL. The port stays reserved. */
  kill(): Promise<void>;
  /** Starts an empty server on the same port after {@link kill}. */
  restart(): Promise<void>;
  stop(): Promise<void>;
  /** Sends any Redis command. */
  command(...words: readonly string[]): Promise<unknown>;
}

/** Starts redis-server without persistence, and with keyspace notifications unless `args` override that. */
export async function startRedis(...args: readonly string[]): Promise<Redis> {
  const port = await claimPort();
  const directory = scratch();
  const node = `127.0.0.1:${port}`;
  const password = args[args.indexOf('--requirepass') + 1];
  const spawn = () =>
    new Child(peer('redis-server') ?? 'redis-server', [
      ...['--port', String(port), '--bind', '127.0.0.1', '--save', '', '--dir', directory],
      ...['--notify-keyspace-events', 'KEA', ...args],
    ]);
  const open = async () => {
    await reachable(port);
    const client = createClient({
      url: `redis://${node}`,
      RESP: 2,
      ...(args.includes('--requirepass') && password !== undefined ? { password } : {}),
      socket: { reconnectStrategy: false },
    });
    client.on('error', () => undefined);
    await client.connect();
    return client;
  };
  let child = spawn();
  let client = await open();
  return {
    node,
    put: async (key, value) => {
      await client.set(key, value);
    },
    delete: async (key) => {
      await client.del(key);
    },
    command: (...words) => client.sendCommand([...words]),
    kill: async () => {
      await child.end('SIGKILL');
    },
    restart: async () => {
      child = spawn();
      client = await open();
    },
    stop: async () => {
      if (client.isOpen) client.destroy();
      if (child.running) await child.end('SIGTERM');
    },
  };
}

async function reachable(port: number): Promise<void> {
  await eventually(
    async () => {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      socket.destroy();
    },
    { timeoutMs: 25_000, what: () => 'redis-server does not accept connections' },
  );
}
