import type { Host, Listener, ProcessInfo } from '../host.js';
import { listenersOfFamily } from '../process/tree.js';
import type { ProofStrategy } from './strategy.js';

/**
 * A service opens its listening sockets anew when it takes a new configuration. Only TCP counts: UDP sockets that wait for
 * clients look like those that wait for an answer of a DNS server.
 */
export function socketsEvidence(host: Host): ProofStrategy {
  const tcpOf = async (main: ProcessInfo): Promise<readonly Listener[]> =>
    (await listenersOfFamily(main, host)).filter(({ protocol }) => protocol === 'tcp');
  return {
    async captureBaseline(before) {
      const old = new Set((before === undefined ? [] : await tcpOf(before)).map(({ inode }) => inode));
      return async (main) => {
        const listeners = await tcpOf(main);
        if (listeners.length === 0) return { state: 'pending', reason: 'it listens on no port' };
        if (listeners.some(({ inode }) => old.has(inode)))
          return { state: 'pending', reason: 'it still has its old listening sockets' };
        const ports = [...new Set(listeners.map(({ port }) => port))].sort((a, b) => a - b);
        return { state: 'active', reason: `listens anew on ${portsText(ports)}` };
      };
    },
  };
}

function portsText(ports: readonly number[]): string {
  return `port${ports.length === 1 ? '' : 's'} ${ports.join(', ')}`;
}
