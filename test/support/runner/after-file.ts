import { chmodSync } from 'node:fs';
import { afterAll } from 'vitest';
import { killChildren } from '../child.ts';
import { removeScratch, scratch } from '../daemon.ts';

// The daemons of one file see neither the sockets of other files nor the developer's. Some run under other accounts.
process.env.CONFETD_RUNTIME_DIR = scratch();
chmodSync(process.env.CONFETD_RUNTIME_DIR, 0o1777);

// Vitest runs this module again for each file of tests with real processes. Other modules are imported once per worker, so
// a hook that they register would only run after the first file.
afterAll(async () => {
  await killChildren();
  removeScratch();
});
