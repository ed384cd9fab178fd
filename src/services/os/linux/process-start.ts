import { readFileSync, readlinkSync } from 'node:fs';
import { endianness } from 'node:os';
import type { ProcessStart } from '../operating-system.ts';

// getauxval(3)
const AT_UID = 11;
const AT_SECURE = 23;
const CAP_NET_BIND_SERVICE = 10n;
const USER_IDS = /^Uid:.*/m;

/** See `Processes.start`. `read` returns a file of the process's directory in /proc. */
export function readProcessStart(
  pid: number,
  read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8'),
): ProcessStart | undefined {
  const isShared = (namespace: string): boolean =>
    readlinkSync(`/proc/${pid}/ns/${namespace}`) === readlinkSync(`/proc/self/ns/${namespace}`);
  try {
    if (!['mnt', 'user'].every(isShared)) return undefined;
    const earlierStatus = read('status');
    const [environment, words] = [read('environ').split('\0'), read('cmdline')];
    const directory = readlinkSync(`/proc/${pid}/cwd`);
    // A process must not show one program's variables, and then become root as another.
    const status = read('status');
    if (USER_IDS.exec(status)?.[0] !== USER_IDS.exec(earlierStatus)?.[0]) return undefined;
    const vector = readAuxiliaryVector(pid);
    if (vector.get(AT_SECURE) !== 0) return undefined;
    const field = (name: string): string => new RegExp(`^${name}:(.*)$`, 'm').exec(status)?.[1]?.trim() ?? '';
    const ids = (name: string): number[] => (field(name).match(/\d+/g) ?? []).map(Number);
    const [[uid], [gid]] = [ids('Uid'), ids('Gid')];
    if (uid === undefined || gid === undefined) return undefined;
    return {
      uid,
      gid,
      groups: ids('Groups'),
      hasChangedUser: vector.get(AT_UID) !== uid,
      mayBindLowPorts: ((BigInt(`0x0${field('CapEff')}`) >> CAP_NET_BIND_SERVICE) & 1n) === 1n,
      environment,
      commandLine: parseCommandLine(words),
      argv: words.split('\0').slice(0, -1),
      directory,
    };
  } catch {
    return undefined;
  }
}

/** What the kernel has passed to the program at its start: pairs of machine words, of which only the low half matters. */
function readAuxiliaryVector(pid: number): ReadonlyMap<number, number> {
  const bytes = readFileSync(`/proc/${pid}/auxv`);
  const size = ['arm', 'ia32'].includes(process.arch) ? 4 : 8;
  const word = (at: number): number =>
    endianness() === 'LE' ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at + size - 4);
  const vector = new Map<number, number>();
  for (let at = 0; at + 2 * size <= bytes.length; at += 2 * size) vector.set(word(at), word(at + size));
  return vector;
}

/**
 * Joins the words of /proc/PID/cmdline. Some daemons overwrite them with a title, padded with NULs or spaces. Angie ends
 * its title with `#1 [angie -c FILE]`, and the closing bracket must not become a part of the last argument.
 */
export function parseCommandLine(words: string): string {
  return words
    .replaceAll('\0', ' ')
    .trim()
    .replace(/^(\w+: [^#]* #\d+ )\[(.*)\]$/s, '$1$2');
}
