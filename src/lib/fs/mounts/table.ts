import { dirname, join } from 'node:path';
import { isWithin } from '../../is-within.ts';
import { linkTarget } from '../link-target.ts';
import { parseMountInfo } from './mountinfo.ts';

/** A mount whose system calls wait for a server or a user-space daemon, and so may never return. */
export interface RemoteMount {
  /** Differs from that of an earlier mount at the same point that is still in use. */
  readonly id: number;
  readonly point: string;
  /** Such as `nfs4` or `fuse.sshfs`. */
  readonly type: string;
}

export interface MountTableDeps {
  /** Returns the text of /proc/self/mountinfo, which the kernel produces without asking any server. */
  readonly read: () => string;
  readonly onChange: (mounts: readonly RemoteMount[]) => void;
  /** Runs a task later, without keeping the process alive. */
  readonly schedule: (delayMs: number, task: () => void) => void;
}

const REMOTE_TYPE =
  /^(nfs4?|cifs|smb3|9p|virtiofs|vboxsf|ceph|afs|coda|lustre|gpfs|beegfs|pvfs2|gfs2|ocfs2|autofs|fuse(blk)?(\..*)?)$/;
/** As on Linux. */
const MAX_LINKS = 40;
/** Maximum age of the table. Node.js can't wait for the kernel's event, which is POLLPRI on the file. */
const MAX_AGE_MS = 1_000;

/** Finds out whether a path leads to a remote mount, without touching that mount. */
export class MountTable {
  readonly #deps: MountTableDeps;
  #text = '';
  /** `used`: there was a lookup after the one, if any, for which the table was read. */
  #freshness: 'stale' | 'fresh' | 'used' = 'stale';
  /** By mount point. */
  #mounts: ReadonlyMap<string, RemoteMount> = new Map();
  /** The targets of local paths that were used as directories; undefined for those that aren't links. */
  readonly #targets = new Map<string, string | undefined>();

  constructor(deps: MountTableDeps) {
    this.#deps = deps;
  }

  /**
   * Reads the table, and forgets the cached links. That takes 0.2 ms, so while there are lookups, a timer does it ahead of
   * them. Without lookups, the timer stops.
   */
  #refresh(): void {
    this.#freshness = 'fresh';
    this.#deps.schedule(MAX_AGE_MS, () => {
      if (this.#freshness === 'used') this.#refresh();
      else this.#freshness = 'stale';
    });
    this.#targets.clear();
    let text: string;
    try {
      text = this.#deps.read();
    } catch {
      // There is no /proc, or no free descriptor. The last table is the best guess.
      return;
    }
    if (text === this.#text) return;
    this.#text = text;
    this.#mounts = parseRemoteMounts(text);
    this.#deps.onChange([...this.#mounts.values()]);
  }

  /** Follows the symbolic links on local file systems, including one in the last component. */
  find(path: string): RemoteMount | undefined {
    if (this.#freshness === 'stale') this.#refresh();
    else this.#freshness = 'used';
    if (this.#mounts.size === 0) return undefined;
    const names = namesIn(path.startsWith('/') ? path : `${process.cwd()}/${path}`);
    let directory = '/';
    let links = 0;
    for (let name = names.shift(); name !== undefined && links <= MAX_LINKS; name = names.shift()) {
      const next = directory === '/' ? `/${name}` : `${directory}/${name}`;
      const mount = this.#mounts.get(next);
      if (mount !== undefined) return this.#innermost(mount, join(next, names.join('/')));
      if (name === '..') {
        directory = dirname(directory);
        continue;
      }
      const target = names.length === 0 ? linkTarget(next) : this.#cachedTarget(next);
      if (target === undefined) directory = next;
      else {
        links++;
        names.unshift(...namesIn(target));
        if (target.startsWith('/')) directory = '/';
      }
    }
    return undefined;
  }

  /** The mounts below an automount point such as /net have different servers. */
  #innermost(outer: RemoteMount, path: string): RemoteMount {
    for (let at = path; isWithin(outer.point, at); at = dirname(at)) {
      const mount = this.#mounts.get(at);
      if (mount !== undefined) return mount;
    }
    return outer;
  }

  #cachedTarget(path: string): string | undefined {
    return this.#targets.getOrInsertComputed(path, linkTarget);
  }
}

function parseRemoteMounts(text: string): ReadonlyMap<string, RemoteMount> {
  const mounts = new Map<string, RemoteMount>();
  for (const { id, point, type } of parseMountInfo(text)) {
    // The program itself runs from the root file system, and systemd keeps an automount point in /proc on every host.
    if (point === '/' || isWithin('/proc', point)) continue;
    if (REMOTE_TYPE.test(type)) mounts.set(point, { id, point, type });
    else mounts.delete(point);
  }
  return mounts;
}

function namesIn(path: string): string[] {
  return path.split('/').filter((name) => name !== '' && name !== '.');
}
