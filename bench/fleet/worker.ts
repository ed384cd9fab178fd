/** A process with many simulated hosts. `traffic.ts` starts it, and calls its methods with messages. */
import { SimulatedHost } from './host.js';

const hosts: SimulatedHost[] = [];

const methods = {
  async add(index: number, endpoint: string): Promise<number> {
    const host = new SimulatedHost(index, endpoint);
    hosts.push(host);
    await host.start();
    return 1;
  },
  have: (file: string, content: string) => hosts.filter((host) => host.has(file, content)).length,
  haveDelivered: (revision: number) => hosts.filter((host) => host.hasDelivered(revision)).length,
  heartbeats: () => hosts.reduce((sum, host) => sum + host.heartbeats, 0),
  hookRuns: () => hosts.reduce((sum, host) => sum + host.hookRuns, 0),
  reportFiles(count: number): number {
    for (const host of hosts) host.reportFiles(count);
    return hosts.length;
  },
};

/** Each returns a count. */
export type WorkerMethods = typeof methods;

process.on('message', ([name, ...args]: [keyof WorkerMethods, ...never[]]) => {
  const method: (...args: never[]) => number | Promise<number> = methods[name];
  void Promise.resolve(method(...args)).then((count) => process.send?.(count));
});
process.on('disconnect', () => process.exit());
