import type { Bench } from '../runner.js';
import { catchUp } from './catch-up.js';
import { failover } from './failover.js';
import { memory } from './memory.js';

/** What happens in a cluster of three when a member fails, for each server in turn. */
export async function failures(bench: Bench): Promise<void> {
  await failover(bench);
  await catchUp(bench);
  await memory(bench);
}
