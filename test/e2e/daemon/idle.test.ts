import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

/** Raft's ticks alone would be 10 a second, and the sampling of the event loop 100. */
const MAX_WAKE_UPS = 3;

/** How often the main thread has gone to sleep by itself. Being preempted by other processes doesn't count. */
function sleeps(pid: number | undefined): number {
  const status = readFileSync(`/proc/${pid}/task/${pid}/status`, 'utf8');
  return Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1]);
}

test.runIf(process.platform === 'linux')(
  'a lone member that renders a file sleeps, and still responds',
  async () => {
    const cwd = scratch();
    const dest = join(cwd, 'out.txt');
    writeFiles(cwd, {
      'conf.d/out.toml': `[template]\nsrc = "out.tmpl"\ndest = "${dest}"\nkeys = ["/a"]\n`,
      'templates/out.tmpl': '{{getv "/a" "none"}}',
    });
    const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
    try {
      await waitForFile(dest, (text) => text === 'none');
      // One quiet second is enough: a periodic timer would be in each, while the work after the start is only in some.
      await eventually(async () => {
        const before = sleeps(daemon.process.pid);
        await sleep(1_000);
        expect(sleeps(daemon.process.pid) - before).toBeLessThanOrEqual(MAX_WAKE_UPS);
      });
      await daemon.confetctl('put', '/a', 'awake');
      await waitForFile(dest, (text) => text === 'awake');
    } finally {
      await daemon.stop();
    }
  },
);
