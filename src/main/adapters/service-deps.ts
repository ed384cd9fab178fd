import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RegisterDeps } from '../../cli/index.ts';
import { currentProcess, probeCheckFactory } from '../../fleet/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { commandRunner, loadChildStarter } from '../../lib/subprocess/index.ts';
import { FORWARDED_SIGNALS, linuxProcesses, type ProcessInfo } from '../../services/index.ts';

const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', ...FORWARDED_SIGNALS] as const;

/** The dependencies with which confetctl runs and checks a service on this machine. */
export async function loadServiceDeps(): Promise<RegisterDeps> {
  const clock = new NodeClock();
  return {
    start: await loadChildStarter(clock),
    run: commandRunner(clock),
    check: probeCheckFactory(clock),
    hostname: hostname(),
    process: currentProcess(),
    onSignal,
  };
}

function onSignal(listener: (signal: NodeJS.Signals) => void): void {
  let hasSignal = false;
  const forward = (signal: NodeJS.Signals): void => {
    hasSignal = true;
    listener(signal);
  };
  for (const signal of SIGNALS) process.on(signal, forward);
  // After Ctrl-C, npx may exit before this process.
  void npxExit().then(() => {
    if (!hasSignal) forward('SIGTERM');
  });
}

const POLL_INTERVAL_MS = 1_000;
/** npm names its process after its command line. */
const NPX_TITLE = /^npm exec\b/;

/**
 * Resolves when the npx that started this process exits. npx doesn't forward signals, so its exit is the only sign that it
 * was stopped. Never resolves if another program started this process.
 */
async function npxExit(): Promise<void> {
  const parent = await linuxProcesses.find(process.ppid);
  // npx runs its command in a shell.
  const ancestors = [parent, parent && (await linuxProcesses.find(parent.parent))];
  const npx = ancestors.find(
    (info): info is ProcessInfo => info !== undefined && NPX_TITLE.test(info.program),
  );
  if (npx === undefined) return new Promise(() => undefined);
  while ((await linuxProcesses.find(npx.pid))?.started === npx.started)
    await sleep(POLL_INTERVAL_MS, undefined, { ref: false });
}
