// Keeps a mount that hangs from blocking this thread: see docs/decisions/0016-mounts-that-hang.md.
import { readFileSync } from 'node:fs';
import { type Log, silentLog } from '../../io/log.ts';
import { NodeClock } from '../../node/clock.ts';
import type { MountHelpers } from './helpers.ts';
import type { PathOperation } from './protocol.ts';
import { MountTable, type RemoteMount } from './table.ts';

let table: MountTable | undefined;
/** Loaded when a remote mount is first used. All callers on this thread share them, and so the order of their calls. */
let helpers: Promise<MountHelpers> | undefined;

export function isOnRemoteMount(path: string): boolean {
  return mountTable().find(path) !== undefined;
}

/**
 * Returns a function that runs the operation directly if its paths are local, and otherwise in the helper process of
 * their mount. If the mount doesn't respond in time, it rejects with ETIMEDOUT, and the operation may still take effect
 * later. Until then, all operations on that mount reject at once.
 */
export function isolate<Args extends readonly unknown[], Result>(
  operation: PathOperation<Args, Result>,
  log: Log = silentLog,
): (...args: Args) => Promise<Result> {
  return (...args) => {
    const mount = firstRemoteMount(operation.paths(...args));
    if (mount === undefined) return operation.run(...args);
    helpers ??= import('./helpers.ts').then(
      ({ MountHelpers, forkHelper }) => new MountHelpers(new NodeClock(), forkHelper),
    );
    return helpers.then((all) => all.call(mount, { name: operation.name, args }, log) as Promise<Result>);
  };
}

function firstRemoteMount(paths: readonly (string | undefined)[]): RemoteMount | undefined {
  for (const path of paths) {
    const mount = path === undefined ? undefined : mountTable().find(path);
    if (mount !== undefined) return mount;
  }
  return undefined;
}

function mountTable(): MountTable {
  if (table === undefined) {
    table = new MountTable({
      schedule: (delayMs, task) => void setTimeout(task, delayMs).unref(),
      read: () => readFileSync('/proc/self/mountinfo', 'utf8'),
      onChange: (mounts) => void helpers?.then((all) => all.abandonUnmounted(mounts)),
    });
  }
  return table;
}
