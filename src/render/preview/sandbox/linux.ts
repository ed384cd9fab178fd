// The system calls for a sandbox that Node.js lacks. They throw system errors.
import { checked, libc, prctl } from '../../../lib/linux/index.ts';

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

export function mount(source: string, target: string, type: string, flags: number, options = ''): void {
  checked(libc.mount(source, target, type, flags, options), `can't mount ${source}`);
}

/** Makes a mount the root directory, and detaches all mounts outside of it. */
export function switchRoot(directory: string): void {
  // As pivot_root(2) describes, the old root ends up on top of the new one.
  process.chdir(directory);
  checked(libc.pivot_root('.', '.'), "can't change the root directory");
  checked(libc.umount2('.', MNT_DETACH), "can't detach the old root directory");
}

/** For root: limits the programs that this thread starts to these capabilities, for good. */
export function limitCapabilities(kept: ReadonlySet<number>): void {
  for (let capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; capability++)
    if (!kept.has(capability)) checked(prctl(PR_CAPBSET_DROP, capability), "can't drop a capability");
}

/** For another account: gives the programs that this thread starts exactly these capabilities. */
export function setAmbientCapabilities(capabilities: Iterable<number>): void {
  checked(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL), "can't drop the capabilities");
  for (const capability of capabilities)
    checked(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability), "can't pass on a capability");
}
