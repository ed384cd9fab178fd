import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { matchesStartOptions, runsProgram } from '../process/search.ts';
import type { ServiceSpec } from '../types.ts';

/**
 * The processes that may hold connections of a service: the relatives of its main process, which include old workers
 * and the old master of an upgrade, and any other process of its program that isn't shown to be another instance's.
 * Those are the workers of a master that has died, and the predecessors of `haproxy -sf`.
 */
export async function processesOfInstance(
  spec: ServiceSpec,
  main: ProcessInfo | undefined,
  { processes }: Pick<OperatingSystem, 'processes'>,
): Promise<readonly ProcessInfo[]> {
  const all = (await processes.all()).filter(
    (info) => runsProgram(spec, info) || info.program === main?.program,
  );
  const byPid = new Map(all.map((info) => [info.pid, info]));
  const rootOf = (info: ProcessInfo): ProcessInfo => {
    const ancestors = new Set([info]);
    // The set grows during the iteration.
    for (const { parent } of ancestors) ancestors.add(byPid.get(parent) ?? info);
    return [...ancestors].at(-1) ?? info;
  };
  const ownDepth = main === undefined ? 1 : (await processes.namespacePids(main.pid)).length;
  const mayBelong = async (root: ProcessInfo): Promise<boolean> => {
    if (main !== undefined && root.pid === rootOf(main).pid) return true;
    // The host also sees the processes of its containers.
    if ((await processes.namespacePids(root.pid)).length !== ownDepth) return false;
    return (
      (await matchesStartOptions(spec, processes, root, await processes.commandLine(root.pid))) !== false
    );
  };
  const roots = new Set(all.map(rootOf));
  for (const root of roots) if (!(await mayBelong(root))) roots.delete(root);
  return all.filter((info) => roots.has(rootOf(info)));
}
