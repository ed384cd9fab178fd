import { afterAll } from 'vitest';
import { killChildren } from '../child.js';
import { removeScratch } from '../daemon.js';

// Vitest runs this module again for each file of tests with real processes. Other modules are imported once per worker, so
// a hook that they register would only run after the first file.
afterAll(async () => {
  await killChildren();
  removeScratch();
});
