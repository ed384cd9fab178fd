import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import { listenersOfTree, processTree } from '../process/tree.ts';
import { describeObservationError } from './prove.ts';
import type { ProofPoll, ProofStrategy } from './strategy.ts';

const HAS_OLD_SOCKETS = 'it still has its old listening sockets';

/**
 * Verifies the reload of a service that reopens its listening sockets when it loads a new configuration. Only TCP
 * counts: a UDP server socket can't be distinguished from one that is waiting for a DNS response.
 *
 * A service may keep its sockets if several processes share them. While it has an old one, `fallback` decides.
 */
export function socketsStrategy(os: OperatingSystem, fallback?: ProofStrategy): ProofStrategy {
  const tcpListeners = async (main: ProcessInfo): Promise<readonly ListeningSocket[]> =>
    (await listenersOfTree(main, os)).filter(({ protocol }) => protocol === 'tcp');
  const sharesAny = async (main: ProcessInfo, inodes: ReadonlySet<number>): Promise<boolean> => {
    const held = await Promise.all((await processTree(main, os)).map(({ pid }) => os.sockets.openedBy(pid)));
    return [...inodes].some((inode) => held.filter((sockets) => sockets.has(inode)).length > 1);
  };
  return {
    async captureBaseline(before, signal, change) {
      const old = new Set((before === undefined ? [] : await tcpListeners(before)).map(({ inode }) => inode));
      const pollFallback = await fallback?.captureBaseline(before, signal, change).catch(
        (error): ProofPoll =>
          async (main) => ({
            state: 'pending',
            reason: `${HAS_OLD_SOCKETS}, and ${describeObservationError(error)}`,
            isInconclusive: await sharesAny(main, old),
          }),
      );
      return async (main, pollSignal) => {
        const listeners = await tcpListeners(main);
        if (listeners.length === 0) return { state: 'pending', reason: 'it listens on no port' };
        if (listeners.some(({ inode }) => old.has(inode)))
          return pollFallback?.(main, pollSignal) ?? { state: 'pending', reason: HAS_OLD_SOCKETS };
        const ports = [...new Set(listeners.map(({ port }) => port))].sort((a, b) => a - b);
        return { state: 'active', reason: `reopened its listeners on ${formatPorts(ports)}` };
      };
    },
  };
}

function formatPorts(ports: readonly number[]): string {
  return `port${ports.length === 1 ? '' : 's'} ${ports.join(', ')}`;
}
