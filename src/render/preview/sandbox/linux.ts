import { getSystemErrorName } from 'node:util';
import { loadPackage, systemError } from '../../../lib/index.js';

// mount(2)
export const MS_RDONLY = 1;
export const MS_NOSUID = 2;
export const MS_NODEV = 4;
export const MS_NOEXEC = 8;
export const MS_REMOUNT = 32;
export const MS_BIND = 4096;
export const MS_REC = 16_384;
const MNT_DETACH = 2;

// prctl(2)
const PR_CAPBSET_READ = 23;
const PR_CAPBSET_DROP = 24;
const PR_CAP_AMBIENT = 47;
const PR_CAP_AMBIENT_RAISE = 2;
const PR_CAP_AMBIENT_CLEAR_ALL = 4;

/** The system calls for a sandbox that Node.js lacks. They throw system errors. */
export interface Linux {
  mount(source: string, target: string, type: string, flags: number, options?: string): void;
  /** Makes a mount the root directory, and detaches all mounts outside of it. */
  switchRoot(directory: string): void;
  /** For root: limits the programs that this thread starts to these capabilities, for good. */
  limitCapabilities(kept: ReadonlySet<number>): void;
  /** For another account: gives the programs that this thread starts exactly these capabilities. */
  setAmbientCapabilities(capabilities: Iterable<number>): void;
}

export function loadLinux(): Linux {
  const koffi = loadPackage('koffi');
  const libc = koffi.load(null);
  const declare = (prototype: string): ((...values: unknown[]) => number) => libc.func(prototype);
  const mount = declare('int mount(const char *, const char *, const char *, unsigned long, const char *)');
  const umount = declare('int umount2(const char *, int)');
  const pivotRoot = declare('int pivot_root(const char *, const char *)');
  const prctl = declare('int prctl(int, ...)');
  const check = (result: number, action: string): void => {
    if (result < 0) throw systemError(getSystemErrorName(-koffi.errno()), `can't ${action}`);
  };
  return {
    mount: (source, target, type, flags, options = '') =>
      check(mount(source, target, type, flags, options), `mount ${source}`),
    switchRoot(directory) {
      // See the notes in pivot_root(2): the old root ends up on top of the new one.
      process.chdir(directory);
      check(pivotRoot('.', '.'), 'change the root directory');
      check(umount('.', MNT_DETACH), 'detach the old root directory');
    },
    limitCapabilities(kept) {
      for (let capability = 0; prctl(PR_CAPBSET_READ, 'unsigned long', capability) >= 0; capability++)
        if (!kept.has(capability))
          check(prctl(PR_CAPBSET_DROP, 'unsigned long', capability), 'drop a capability');
    },
    setAmbientCapabilities(capabilities) {
      const ambient = (...values: readonly number[]): number =>
        prctl(PR_CAP_AMBIENT, ...[...values, 0, 0].flatMap((value) => ['unsigned long', value]));
      check(ambient(PR_CAP_AMBIENT_CLEAR_ALL, 0), 'drop the capabilities');
      for (const capability of capabilities)
        check(ambient(PR_CAP_AMBIENT_RAISE, capability), 'pass on a capability');
    },
  };
}
