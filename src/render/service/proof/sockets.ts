import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.js';
import { listenersOfTree } from '../process/tree.js';
import type { ProofStrategy } from './strategy.js';

/**
 * Verifies the reload of a service that reopens its listening sockets when it loads a new configuration. Only TCP
 * counts: a UDP server socket can't be distinguished from one that is waiting for a DNS response.
 */
export function socketsStrategy(os: OperatingSystem): ProofStrategy {
  const tcpListeners = async (main: ProcessInfo): Promise<readonly ListeningSocket[]> =>
    (await listenersOfTree(main, os)).filter(({ protocol }) => protocol === 'tcp');
  return {
    async captureBaseline(before) {
      const old = new Set((before === undefined ? [] : await tcpListeners(before)).map(({ inode }) => inode));
      return async (main) => {
        const listeners = await tcpListeners(main);
        if (listeners.length === 0) return { state: 'pending', reason: 'it listens on no port' };
        if (listeners.some(({ inode }) => old.has(inode)))
          return { state: 'pending', reason: 'it still has its old listening sockets' };
        const ports = [...new Set(listeners.map(({ port }) => port))].sort((a, b) => a - b);
        return { state: 'active', reason: `reopened its listeners on ${formatPorts(ports)}` };
      };
    },
  };
}

function formatPorts(ports: readonly number[]): string {
  return `port${ports.length === 1 ? '' : 's'} ${ports.join(', ')}`;
}
