import type { Bench } from '../runner.js';
import { catchUp } from './catch-up.js';
import { failover } from './failover.js';
import { memory } from './memory.js';
import { puts } from './puts.js';

/**
 * Benchmarks of three members on one machine, for each server in turn. They share its cores with the load generator, so
 * this measures CPU time.
 */
export async function cluster(bench: Bench): Promise<void> {
  await puts(bench);
  await failover(bench);
  await catchUp(bench);
  await memory(bench);
}
