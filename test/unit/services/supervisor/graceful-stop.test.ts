import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import type { Child, ChildExit } from '../../../../src/lib/subprocess/index.ts';
import { stopGracefully } from '../../../../src/services/supervisor/graceful-stop.ts';
import { EXEC_DEFAULTS } from '../../../../src/services/supervisor/settings.ts';
import { Supervisor } from '../../../../src/services/supervisor/supervisor.ts';
import { SimulatedHost, systemError } from '../simulated-host.ts';

interface Scenario {
  /** The worker that has no handler at the first repetition, and exits before the second. */
  readonly withoutHandler?: 'old' | 'new';
  /** When sending the signal fails. */
  readonly failsAtMs?: number;
}

/** Stops a master that has two workers and takes 10 s to exit. Resolves with the times at which it was signalled. */
async function signalTimes({ withoutHandler, failsAtMs }: Scenario = {}): Promise<readonly number[]> {
  const host = new SimulatedHost();
  const { clock } = host;
  const startMs = clock.monotonicMs();
  const times: number[] = [];
  const master = host.start('web', {
    onSignal() {
      const elapsedMs = clock.monotonicMs() - startMs;
      if (elapsedMs === failsAtMs) throw systemError('EMFILE');
      times.push(elapsedMs);
    },
  });
  for (const name of ['old', 'new']) {
    const worker = host.start('web', { parent: master.pid });
    if (name !== withoutHandler) continue;
    clock.schedule(500, () => Object.assign(worker, { handlesSignalsAtMs: Number.POSITIVE_INFINITY }));
    clock.schedule(1_500, () => host.kill(worker.pid));
  }
  const exited = new Promise<ChildExit>((resolve) =>
    clock.schedule(10_000, () => {
      host.kill(master.pid);
      resolve({ exitCode: 0 });
    }),
  );
  const child: Child = { pid: master.pid, exited, signal() {}, terminate: async () => false };
  const supervisor = new Supervisor(
    { ...EXEC_DEFAULTS, command: 'web' },
    { log: silentLog, start: () => child, endOfReloads: async () => {}, stopServices: async () => 0 },
  );
  supervisor.start();
  const os = Object.assign(host, { supervised: supervisor });
  await stopGracefully(supervisor, 'SIGQUIT', [{ programs: ['web'] }], os, new AbortController().signal);
  await host.finish(supervisor.stop());
  return times;
}

describe('the graceful stop signal', () => {
  test('is repeated with a backoff until the main process has exited', async () => {
    expect(await signalTimes()).toEqual([0, 1_000, 3_000, 7_000]);
  });

  test('is not repeated while the newest worker has no handler for it', async () => {
    expect(await signalTimes({ withoutHandler: 'new' })).toEqual([0, 3_000, 7_000]);
    expect(await signalTimes({ withoutHandler: 'old' })).toEqual([0, 1_000, 3_000, 7_000]);
  });

  test('is still repeated after a repetition has failed', async () => {
    expect(await signalTimes({ failsAtMs: 1_000 })).toEqual([0, 3_000, 7_000]);
  });
});
