import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';

/**
 * Returns the bytes of memory available to a process: the host's RAM, or the lowest limit of its control group and that
 * group's ancestors. `cgroups` is the text of /proc/PID/cgroup.
 */
export function memoryLimit(cgroups: string, mountPoint = '/sys/fs/cgroup'): number {
  const [, v1Group] = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(cgroups) ?? [];
  const [, v2Group = '/'] = /^0::(\/.*)$/m.exec(cgroups) ?? [];
  const [root, file] =
    v1Group === undefined
      ? [mountPoint, 'memory.max']
      : [join(mountPoint, 'memory'), 'memory.limit_in_bytes'];
  let limit = totalmem();
  for (let group = join('/', v1Group ?? v2Group); ; group = dirname(group)) {
    limit = Math.min(limit, readLimit(join(root, group, file)));
    if (group === '/') return limit;
  }
}

/** A group without a limit has `max` in its file, or no file. */
function readLimit(path: string): number {
  try {
    return Number(readFileSync(path, 'utf8')) || Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
