import type { Bench } from '../../runner.ts';
import { change } from './change.ts';
import { fanout } from './fanout.ts';
import { matching } from './matching.ts';
import { onetime } from './onetime.ts';
import { slow } from './slow.ts';

/** Nothing to compare with: confd has no store, and no counters of its renders. */
const CONFETD_ONLY = { fanout, slow, matching };

/** confetd's renderer, compared with confd where it is installed. */
export async function render(bench: Bench): Promise<void> {
  if (!bench.kinds.includes('confetd')) return;
  await change(bench);
  await onetime(bench);
  for (let round = 1; round <= bench.longRounds; round++) {
    bench.report.round = round;
    for (const [name, run] of Object.entries(CONFETD_ONLY)) {
      if (bench.wants({ name })) await bench.attempt(`render: ${name}`, 'confetd', () => run(bench));
    }
  }
}
