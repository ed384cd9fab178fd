import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';
import { selected } from '../distributions.ts';
import { TIMEOUT_MS } from './etcd.ts';

/** Runs confetctl through a relay, and returns the bytes that it has received. Fails if the command does. */
export async function confetctl(endpoint: string, ...args: readonly string[]): Promise<number> {
  let bytes = 0;
  const relay = createServer((socket) => {
    const upstream = connect(Number(endpoint.split(':')[1]), '127.0.0.1');
    upstream.on('data', (chunk) => {
      bytes += chunk.length;
    });
    socket.on('error', () => upstream.destroy());
    upstream.on('error', () => socket.destroy());
    socket.pipe(upstream).pipe(socket);
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const { port } = relay.address() as AddressInfo;
  const [command, ...first] = selected.confetctl;
  const flags = [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=60s', '--command-timeout=120s'];
  try {
    await promisify(execFile)(command, [...first, ...flags, ...args], { maxBuffer: 1 << 26 });
  } finally {
    relay.close();
  }
  return bytes;
}

export function putAndWait(endpoint: string, key: string, value: string): Promise<number> {
  return confetctl(endpoint, 'put', '--wait', `--timeout=${TIMEOUT_MS}ms`, key, value);
}
