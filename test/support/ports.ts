import { once } from 'node:events';
import { createServer } from 'node:net';

// Each worker has its own range of ports. All ranges end below the ephemeral ports of Linux, because any other process may
// get one of those between `claimPort` and its use.
const FIRST_PORT = 14_500;
const FIRST_EPHEMERAL_PORT = 32_768;
/** Set by vitest.config.ts. */
const WORKERS = Number(process.env.TEST_WORKERS ?? '1');
const PORTS_PER_WORKER = Math.min(2_500, Math.floor((FIRST_EPHEMERAL_PORT - FIRST_PORT) / WORKERS));
const BASE_PORT = FIRST_PORT + (Number(process.env.VITEST_POOL_ID ?? '1') - 1) * PORTS_PER_WORKER;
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
