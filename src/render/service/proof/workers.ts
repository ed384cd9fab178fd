import type { Host, ProcessInfo } from '../host.js';
import type { ProofStrategy } from './strategy.js';

/** A service replaces its workers when it takes a new configuration. */
export function workersEvidence(title: string, host: Host): ProofStrategy {
  const pattern = new RegExp(title);
  const workersOf = async (main: ProcessInfo): Promise<readonly ProcessInfo[]> => {
    const children = await host.processes.children(main.pid);
    const titles = await Promise.all(children.map(({ pid }) => host.processes.commandLine(pid)));
    return children.filter((_child, at) => pattern.test(titles[at] ?? ''));
  };
  return {
    async captureBaseline(before) {
      const old = new Set(before === undefined ? [] : (await workersOf(before)).map(identityOf));
      return async (main) => {
        const workers = await workersOf(main);
        const remaining = workers.filter((worker) => old.has(identityOf(worker)));
        const fresh = workers.length - remaining.length;
        if (fresh === 0) return { state: 'pending', reason: 'no new workers' };
        const reason = `${fresh} new worker${fresh === 1 ? '' : 's'}`;
        // A worker that crashed is also replaced, but then the others go on listening. After a reload, some services
        // keep an old worker without a listener until its last connection ends.
        for (const { pid } of remaining) {
          if (await listens(pid, host))
            return { state: 'pending', reason: `${reason}, but old ones still listen` };
        }
        return { state: 'active', reason };
      };
    },
  };
}

async function listens(pid: number, { sockets }: Host): Promise<boolean> {
  const [own, listeners] = await Promise.all([sockets.openedBy(pid), sockets.listeners(pid)]);
  return listeners.some(({ inode }) => own.has(inode));
}

function identityOf({ pid, started }: ProcessInfo): string {
  return `${pid} ${started}`;
}
