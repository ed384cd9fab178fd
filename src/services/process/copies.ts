/** Finds the files of which a service reads a copy that confetd doesn't write. */
import { basename, dirname } from 'node:path';
import { type Mount, parseMountInfo } from '../../lib/fs/index.ts';
import { isWithin, mapConcurrently } from '../../lib/index.ts';
import { isShortage } from '../os/errors.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';

const MAX_CONCURRENT = 8;
const MAX_FILE_BYTES = 64 << 20;
const MAX_MOUNT_TABLE_BYTES = 4 << 20;
const BUSCTL_TIMEOUT_MS = 5_000;
/** systemd looks up credentials without an absolute path in directories with these names: see systemd.exec(5). */
const CREDENTIAL_STORES = ['credstore', 'credstore.encrypted'];

export const STALE_MOUNT =
  'it sees another file at that path. If the file is mounted by itself, the mount keeps the old one when confetd replaces it: mount its directory, or set in_place = true';

/**
 * Returns those of the files that the main process sees with other content than confetd does. It is asked instead of the
 * workers, which may be in a chroot. A file that it doesn't have counts as the same, and another file that can't be
 * compared counts as different.
 */
export async function findStaleMounts(
  dests: readonly string[],
  { pid }: ProcessInfo,
  { processes, files }: OperatingSystem,
): Promise<ReadonlySet<string>> {
  if (dests.length === 0 || !(await processes.hasOtherMounts(pid))) return new Set();
  const unlessShortage = (error: unknown): null => {
    if (isShortage(error)) throw error;
    return null;
  };
  const read = (path: string) => files.read(path, MAX_FILE_BYTES).then((file) => file?.text, unlessShortage);
  const differs = async (dest: string, path: string): Promise<boolean> => {
    const inside = `/proc/${pid}/root${path}`;
    const [ours, theirs] = await Promise.all([files.identify(dest), files.identify(inside)]);
    if (theirs === undefined || theirs.id === ours?.id) return false;
    const [written, seen] = [await read(dest), await read(inside)];
    return seen === null || (seen !== undefined && seen !== written);
  };
  const replaced =
    (await readMounts(pid, { files }).catch(unlessShortage))?.filter(({ isDeleted }) => isDeleted) ?? [];
  const stale = await mapConcurrently(dests, MAX_CONCURRENT, async (dest) => {
    // The file may be mounted at another path. Links and mounts can give its directory any name in the table.
    const mounts = replaced.filter(({ root }) => basename(root) === basename(dest));
    for (const path of [dest, ...mounts.map(({ point }) => point)])
      if (await differs(dest, path)) return [dest];
    return [];
  });
  return new Set(stale.flat());
}

/** Leaves out the files of which the process has an earlier version mounted: it may well read that one. */
export async function withoutReplacedMounts(
  dests: ReadonlySet<string>,
  main: ProcessInfo | undefined,
  os: Pick<OperatingSystem, 'files'>,
): Promise<ReadonlySet<string>> {
  if (dests.size === 0 || main === undefined) return dests;
  const mounts = (await readMounts(main.pid, os).catch(() => undefined)) ?? [];
  const replaced = new Set(mounts.filter(({ isDeleted }) => isDeleted).map(({ root }) => basename(root)));
  return new Set([...dests].filter((dest) => !replaced.has(basename(dest))));
}

/** The mounts that a process has. Undefined if it has exited. Any user may read them. */
export async function readMounts(
  pid: number | 'self',
  { files }: Pick<OperatingSystem, 'files'>,
): Promise<readonly Mount[] | undefined> {
  const table = await files.read(`/proc/${pid}/mountinfo`, MAX_MOUNT_TABLE_BYTES);
  return table && parseMountInfo(table.text);
}

/**
 * Returns those of the files that systemd copies when it starts the service, for `LoadCredential=` and its kin. Resolves
 * with undefined if the service has credentials, but systemd doesn't say from where.
 */
export async function findCredentials(
  dests: readonly string[],
  { unit }: ServiceSpec,
  main: ProcessInfo,
  os: OperatingSystem,
  signal: AbortSignal,
): Promise<ReadonlySet<string> | undefined> {
  if (unit === undefined || !(await os.hasSystemd())) return new Set();
  // confetd's own unit hides the credentials of the others, but the root directory of their processes has them.
  const roots = ['', `/proc/${main.pid}/root`];
  const found = await Promise.all(roots.map((root) => os.files.identify(`${root}/run/credentials/${unit}`)));
  if (!found.some(Boolean)) return new Set();

  // `systemctl show` can't print these properties (seen with version 257).
  const path = unit.replace(/^\d|[^A-Za-z\d]/g, (character) => `_${character.charCodeAt(0).toString(16)}`);
  const object = ['org.freedesktop.systemd1', `/org/freedesktop/systemd1/unit/${path}`];
  const properties = ['org.freedesktop.systemd1.Service', 'LoadCredential', 'LoadCredentialEncrypted'];
  const { ok, output } = await os.run(['busctl', '--json=short', 'get-property', ...object, ...properties], {
    timeoutMs: BUSCTL_TIMEOUT_MS,
    signal,
  });
  if (!ok) return undefined;
  const sources = [...output.matchAll(/,("\/(?:\\.|[^"\\])*")\]/g)].map(([, text = '']) =>
    String(JSON.parse(text)),
  );
  return new Set(
    dests.filter(
      (dest) =>
        CREDENTIAL_STORES.includes(basename(dirname(dest))) ||
        sources.some((source) => isWithin(source, dest)),
    ),
  );
}
