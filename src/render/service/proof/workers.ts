import type { Host, ProcessInfo } from '../host.js';
import type { ProofStrategy } from './strategy.js';

/** Verifies the reload of a service that replaces its workers when it loads a new configuration. */
export function workersStrategy(title: string, host: Host): ProofStrategy {
  const pattern = new RegExp(title);
  const listWorkers = async (main: ProcessInfo): Promise<readonly ProcessInfo[]> => {
    const children = await host.processes.children(main.pid);
    const titles = await Promise.all(children.map(({ pid }) => host.processes.commandLine(pid)));
    return children.filter((_child, index) => pattern.test(titles[index] ?? ''));
  };
  return {
    async captureBaseline(before) {
      const old = new Set(before === undefined ? [] : (await listWorkers(before)).map(processKey));
      return async (main) => {
        const workers = await listWorkers(main);
        const remaining = workers.filter((worker) => old.has(processKey(worker)));
        const newCount = workers.length - remaining.length;
        if (newCount === 0) return { state: 'pending', reason: 'no new workers' };
        const reason = `${newCount} new worker${newCount === 1 ? '' : 's'}`;
        // A crashed worker is replaced too, but then the others keep listening. After a reload, old workers may remain
        // until their last connection closes, but without listeners.
        for (const { pid } of remaining) {
          if (await isListening(pid, host))
            return { state: 'pending', reason: `${reason}, but old ones still listen` };
        }
        return { state: 'active', reason };
      };
    },
  };
}

async function isListening(pid: number, { sockets }: Host): Promise<boolean> {
  const [own, listeners] = await Promise.all([sockets.openedBy(pid), sockets.listeners(pid)]);
  return listeners.some(({ inode }) => own.has(inode));
}

function processKey({ pid, started }: ProcessInfo): string {
  return `${pid} ${started}`;
}
