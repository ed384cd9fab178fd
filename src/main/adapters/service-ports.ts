import { setTimeout as sleep } from 'node:timers/promises';
import type { ServicePorts } from '../../cli/index.js';
import { currentProcess, probeCheckFactory } from '../../fleet/index.js';
import { NodeClock } from '../../lib/node/index.js';
import type { ProcessInfo } from '../../render/service/index.js';
import { childStarter, FORWARDED_SIGNALS, linuxProcesses } from '../../render/service/index.js';

const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', ...FORWARDED_SIGNALS] as const;

const clock = new NodeClock();
const start = childStarter(clock);

/** Runs services of this machine for confetctl. */
export const servicePorts: ServicePorts = {
  start(command) {
    const child = start(command);
    // The command runs in its own process group, so it must be ended here. Only SIGKILL leaves no time for that.
    const kill = (): void => void child.killProcessGroup(0);
    process.on('exit', kill);
    void child.exited.then(() => process.off('exit', kill));
    return child;
  },
  check: probeCheckFactory(clock),
  process: currentProcess(),
  onSignal: (listener) => {
    let hasSignal = false;
    const take = (signal: NodeJS.Signals): void => {
      hasSignal = true;
      listener(signal);
    };
    for (const signal of SIGNALS) process.on(signal, take);
    // After Ctrl-C, npx may end first.
    void endOfNpx().then(() => {
      if (!hasSignal) take('SIGTERM');
    });
  },
};

const LOOK_MS = 1_000;
/** npm names its process after its command line. */
const TITLE = /^npm exec\b/;

/**
 * Resolves when the npx that has started this process has ended. npx doesn't pass on the signals that it gets, so that
 * is all that shows that somebody has stopped it. Never resolves if another program has started this process.
 */
async function endOfNpx(): Promise<void> {
  const parent = await linuxProcesses.find(process.ppid);
  // npx runs its command in a shell.
  const ancestors = [parent, parent && (await linuxProcesses.find(parent.parent))];
  const npx = ancestors.find((one): one is ProcessInfo => one !== undefined && TITLE.test(one.program));
  if (npx === undefined) return new Promise(() => undefined);
  while ((await linuxProcesses.find(npx.pid))?.started === npx.started)
    await sleep(LOOK_MS, undefined, { ref: false });
}
