import {
  chmodSync,
  chownSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  type Stats,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { parseMountInfo } from '../../../lib/fs/index.ts';
import { attempt, isWithin, systemCode } from '../../../lib/index.ts';
import {
  MS_BIND,
  MS_NODEV,
  MS_NOEXEC,
  MS_NOSUID,
  MS_RDONLY,
  MS_REC,
  MS_REMOUNT,
  mount,
  switchRoot,
} from './linux.ts';
import { type HelperFile, PID_OR_LOG } from './types.ts';

/** Where the tmpfs is mounted while the new root is built. It hides nothing that the sandbox needs. */
const STAGE = '/dev/pts';
const ROOT = `${STAGE}/root`;
/** Bounds the memory for the proposed files and for all that the checks write. */
const TMPFS_OPTIONS = 'size=1g,mode=755';
const O_PATH = 0o10000000;

const DEVICES = ['null', 'zero', 'full', 'random', 'urandom'];
const DEVICE_LINKS = { fd: '', stdin: '/0', stdout: '/1', stderr: '/2' };
/** Services create files in these directories and their subdirectories, even when they only check. */
const STATE_DIRECTORIES = ['/var/lib', '/var/cache'];
const PID_AND_LOG_DIRECTORIES = ['/run', '/var/log'];

/**
 * Replaces the root directory of this mount namespace with one that looks like the host's, except that it has the
 * proposed files, and that all writes go to memory.
 *
 * The new root is a tmpfs. The proposed files are written into it first, while it has no symbolic link that could lead
 * out of it. Each directory of the host then becomes the lower layer of an overlay at the same path. Whatever else comes
 * from the host is mounted read-only, which also protects its owner, mode and times.
 */
export class ThrowawayRoot {
  /** False in a user namespace, where the files of other accounts can be neither changed nor imitated. */
  readonly #isRoot: boolean;
  /** An overlay doesn't show mounts below its lower layer, so these directories are rebuilt entry by entry. */
  readonly #aboveMounts = directoriesAboveMounts();
  readonly #removed = new Set<string>();
  #overlays = 0;

  constructor(isRoot: boolean) {
    this.#isRoot = isRoot;
  }

  enter(files: readonly HelperFile[]): void {
    const cwd = process.cwd();
    mount('tmpfs', STAGE, 'tmpfs', MS_NOSUID, TMPFS_OPTIONS);
    mkdirSync(ROOT);
    chmodSync(ROOT, 0o755);
    for (const file of files) this.#place(file);
    if (!this.#isRoot) this.#takeOverServiceFiles();
    for (const name of list('/')) if (!['dev', 'proc', 'sys'].includes(name)) this.#show(`/${name}`);
    this.#mountKernelDirectories();
    mount(ROOT, ROOT, '', MS_BIND | MS_REC);
    switchRoot(ROOT);
    process.chdir(cwd);
    for (const path of this.#removed) rmSync(path, { force: true });
  }

  #place({ path, base64, mode, uid, gid }: HelperFile): void {
    this.#makeDirectory(dirname(path));
    if (base64 === undefined) {
      this.#removed.add(path);
      return;
    }
    const existing = inspect(path);
    writeFileSync(ROOT + path, base64, 'base64');
    if (this.#isRoot) chownSync(ROOT + path, uid ?? existing?.uid ?? 0, gid ?? existing?.gid ?? 0);
    chmodSync(ROOT + path, mode ?? existing?.mode ?? 0o644);
  }

  /** A directory of an overlay has the owner of its upper layer. So an ordinary account can write where root's services do. */
  #takeOverServiceFiles(): void {
    const withSubdirectories = (path: string) =>
      [path, ...list(path).map((name) => join(path, name))].filter((one) => inspect(one)?.isDirectory());
    for (const directory of STATE_DIRECTORIES.flatMap(withSubdirectories)) this.#makeDirectory(directory);
    for (const directory of PID_AND_LOG_DIRECTORIES.flatMap(withSubdirectories)) {
      this.#makeDirectory(directory);
      for (const name of list(directory).filter((one) => PID_OR_LOG.test(one)))
        if (inspect(join(directory, name))?.isFile())
          writeFileSync(join(ROOT, directory, name), '', { flag: 'a' });
    }
  }

  /** Creates a directory and its ancestors in the new root, like those of the host. */
  #makeDirectory(path: string): void {
    if (existsSync(ROOT + path)) return;
    this.#makeDirectory(dirname(path));
    const { mode = 0o755, uid = 0, gid = 0 } = inspect(path) ?? {};
    mkdirSync(ROOT + path);
    if (this.#isRoot) chownSync(ROOT + path, uid, gid);
    chmodSync(ROOT + path, mode);
  }

  /** Makes an entry of the host visible. Sockets, pipes and devices are left out. */
  #show(path: string): void {
    const stats = inspect(path);
    if (stats?.isDirectory()) {
      this.#showDirectory(path);
    } else if (existsSync(ROOT + path) || this.#removed.has(path)) {
      // A proposed file has taken its place.
    } else if (stats?.isSymbolicLink()) {
      symlinkSync(readlinkSync(path), ROOT + path);
    } else if (stats?.isFile()) {
      writeFileSync(ROOT + path, '');
      if (!PID_OR_LOG.test(path)) this.#bindReadOnly(path);
      else if (this.#isRoot) {
        // A check that runs as the service's account opens this stand-in for writing.
        chownSync(ROOT + path, stats.uid, stats.gid);
        chmodSync(ROOT + path, stats.mode);
      }
    }
  }

  #showDirectory(path: string): void {
    const hasOwnEntries = existsSync(ROOT + path);
    this.#makeDirectory(path);
    const isAboveMount = this.#aboveMounts.has(path);
    if (!isAboveMount && this.#tryOverlay(path)) return;
    if (isAboveMount || hasOwnEntries) for (const name of list(path)) this.#show(join(path, name));
    else this.#bindReadOnly(path);
  }

  /** Fails for some file systems, and in a user namespace before Linux 5.11. */
  #tryOverlay(path: string): boolean {
    const work = `${STAGE}/work-${this.#overlays++}`;
    mkdirSync(work);
    // Descriptors stand for the paths, whose commas and colons would be syntax.
    const descriptors: number[] = [];
    const open = (directory: string): string => {
      descriptors.push(openSync(directory, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW));
      return `/proc/self/fd/${descriptors.at(-1)}`;
    };
    try {
      const layers = `lowerdir=${open(path)},upperdir=${open(ROOT + path)},workdir=${work}`;
      const options = this.#isRoot ? layers : `${layers},userxattr`;
      mount('overlay', ROOT + path, 'overlay', MS_NOSUID | MS_NODEV, options);
      return true;
    } catch {
      return false;
    } finally {
      for (const descriptor of descriptors) closeSync(descriptor);
    }
  }

  #bindReadOnly(path: string, restrictions = MS_NODEV): void {
    mount(path, ROOT + path, '', MS_BIND);
    this.#makeReadOnly(path, restrictions);
  }

  #makeReadOnly(path: string, restrictions: number): void {
    const flags = MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | restrictions;
    try {
      mount(path, ROOT + path, '', flags);
    } catch {
      // A user namespace can't clear this flag of the host's mount.
      mount(path, ROOT + path, '', flags | MS_NOEXEC);
    }
  }

  #mountKernelDirectories(): void {
    for (const path of ['/dev', '/proc', '/sys']) this.#makeDirectory(path);
    for (const name of DEVICES) {
      writeFileSync(`${ROOT}/dev/${name}`, '');
      // A device on a read-only mount can still be opened for writing.
      this.#bindReadOnly(`/dev/${name}`, MS_NOEXEC);
    }
    for (const [name, descriptor] of Object.entries(DEVICE_LINKS))
      symlinkSync(`/proc/self/fd${descriptor}`, `${ROOT}/dev/${name}`);
    this.#show('/dev/shm');
    mount('proc', `${ROOT}/proc`, 'proc', MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC);
    if (this.#isRoot) this.#bindReadOnly('/sys');
    else this.#showSysWithMounts();
  }

  /** A user namespace can't separate /sys from the mounts below it, where the account may own control groups. */
  #showSysWithMounts(): void {
    mount('/sys', `${ROOT}/sys`, '', MS_BIND | MS_REC);
    for (const path of mountPoints().filter((point) => isWithin('/sys', point)))
      try {
        this.#makeReadOnly(path, MS_NODEV);
      } catch (error) {
        // The mount is hidden by another, or this account can't reach it.
        if (!['ENOENT', 'EINVAL', 'EACCES'].includes(systemCode(error) ?? '')) throw error;
      }
  }
}

function mountPoints(): readonly string[] {
  return parseMountInfo(readFileSync('/proc/self/mountinfo', 'utf8')).map(({ point }) => point);
}

function directoriesAboveMounts(): ReadonlySet<string> {
  const directories = new Set<string>();
  for (let path of mountPoints()) {
    while (path !== dirname(path)) {
      path = dirname(path);
      directories.add(path);
    }
  }
  return directories;
}

/** Undefined for what is missing, or what this account may not see. */
function inspect(path: string): Stats | undefined {
  return attempt(() => lstatSync(path));
}

function list(directory: string): readonly string[] {
  return attempt(() => readdirSync(directory)) ?? [];
}
