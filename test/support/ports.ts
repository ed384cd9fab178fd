import { once } from 'node:events';
import { createServer } from 'node:net';

// Each worker has its own range of ports, below the kernel's ephemeral range.
const PORTS_PER_WORKER = 2_500;
const BASE_PORT = 12_000 + Number(process.env.VITEST_POOL_ID ?? '1') * PORTS_PER_WORKER;
let claimed = Math.floor(Math.random() * PORTS_PER_WORKER);

/** Returns a free TCP port on loopback. Ports are handed out round-robin, so it won't be reused soon. */
export async function claimPort(): Promise<number> {
  for (let attempt = 0; attempt < 200; attempt++) {
    const port = BASE_PORT + (claimed++ % PORTS_PER_WORKER);
    const server = createServer();
    server.listen(port, '127.0.0.1');
    const free = await Promise.race([
      once(server, 'listening').then(() => true),
      once(server, 'error').then(() => false),
    ]).catch(() => false);
    if (!free) continue;
    server.close();
    await once(server, 'close');
    return port;
  }
  throw new Error('no free port');
}
