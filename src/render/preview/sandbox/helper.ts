import { readFileSync } from 'node:fs';
import type { RunCommand } from '../../../lib/subprocess/index.ts';
import { runForFiles } from '../../../services/index.ts';
import { limitCapabilities, setAmbientCapabilities } from './linux.ts';
import { lacksCapability, wasDenied } from './privileges.ts';
import { ReadWatch } from './reads.ts';
import { ThrowawayRoot } from './root.ts';
import {
  type HelperJob,
  READY,
  type SandboxCommand,
  type SandboxOptions,
  type SandboxResult,
} from './types.ts';

/**
 * What commands keep: enough to use files, switch accounts and bind ports, but not to mount, load modules, create devices,
 * configure the network, or reach the host's files that this process has open. The numbers are those of linux/capability.h.
 */
const CAPABILITIES = {
  CHOWN: 0,
  DAC_OVERRIDE: 1,
  FOWNER: 3,
  FSETID: 4,
  KILL: 5,
  SETGID: 6,
  SETUID: 7,
  NET_BIND_SERVICE: 10,
  SYS_CHROOT: 18,
  SYS_RESOURCE: 24,
};

const CAP_SYS_ADMIN = 21;

const HEARTBEAT_MS = 500;

/** The first process of the namespaces that `namespaces.ts` creates. When it exits, Linux kills all others in them. */
export async function serveSandbox(run: RunCommand): Promise<void> {
  if (process.pid !== 1)
    throw new Error('this program only runs in the namespaces that confetd creates for it');
  const { files, commands, emulatesRoot } = JSON.parse(readFileSync(0, 'utf8')) as HelperJob;
  const isRoot = process.geteuid?.() === 0;
  new ThrowawayRoot(isRoot).enter(files);
  if (isRoot) limitCapabilities(new Set(Object.values(CAPABILITIES)));
  else setAmbientCapabilities(Object.values(CAPABILITIES));
  process.stdout.write(`${READY}\n`);
  exitWithReader();
  for (const command of commands)
    process.stdout.write(`${JSON.stringify(await runCommand(run, command, { isRoot, emulatesRoot }))}\n`);
}

/** If confetd is killed, nothing else would stop the commands. Only a write shows that its end of the pipe is closed. */
function exitWithReader(): void {
  process.stdout.on('error', () => process.exit(1));
  setInterval(() => process.stdout.write('\n'), HEARTBEAT_MS).unref();
}

async function runCommand(
  run: RunCommand,
  { kind, command, dests, revision, timeoutMs, context }: SandboxCommand,
  { isRoot, emulatesRoot }: SandboxOptions & { readonly isRoot: boolean },
): Promise<SandboxResult> {
  const target = { dests, revision, context, staged: kind === 'check' ? dests[0] : undefined };
  const limits = { timeoutMs, signal: new AbortController().signal };
  const reads = new ReadWatch(dests);
  const result = await runForFiles(run, command, target, limits);
  if (isRoot && lacksCapability(result)) return { type: 'denied', ...result };
  if (isRoot || !wasDenied(result)) return { type: 'ran', ...result, unread: reads.unread };
  // An ordinary account can bind port 80 in a network of its own. That comes second, because no name resolves there.
  const inOwnNetwork: RunCommand = (spec, options) =>
    run(
      [
        ...['unshare', '--net', '--', 'setpriv', '--ambient-caps=-sys_admin', '--'],
        ...(typeof spec === 'string' ? ['/bin/sh', '-c', spec, '/bin/sh', ...(context?.args ?? [])] : spec),
      ],
      options,
    );
  setAmbientCapabilities([...Object.values(CAPABILITIES), CAP_SYS_ADMIN]);
  const second = await runForFiles(inOwnNetwork, command, target, limits);
  setAmbientCapabilities(Object.values(CAPABILITIES));
  if (!second.ok) return { type: 'denied', ...result };
  // The host's network has denied it, as it would deny the check of a daemon with this account.
  return { type: 'ran', ...(emulatesRoot ? second : result), unread: reads.unread };
}
