import type { Bench } from '../runner.ts';
import { catchUp } from './catch-up.ts';
import { failover } from './failover.ts';
import { memory } from './memory.ts';

/** What happens in a cluster of three when a member fails, for each server in turn. */
export async function failures(bench: Bench): Promise<void> {
  await failover(bench);
  await catchUp(bench);
  await memory(bench);
}
