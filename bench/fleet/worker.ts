/** A process with many simulated hosts. `traffic.ts` starts it, and calls its methods with messages. */
import { SimulatedHost } from './host.ts';

const hosts: SimulatedHost[] = [];

const methods = {
  async add(index: number, endpoint: string): Promise<number> {
    const host = new SimulatedHost(index, endpoint);
    hosts.push(host);
    await host.start();
    return 1;
  },
  have: (file: string, content: string) => hosts.filter((host) => host.has(file, content)).length,
  haveKept: (good: string) => hosts.filter((host) => host.hasKept(good)).length,
  haveTried: (content: string) => hosts.filter((host) => host.hasTried(content)).length,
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

export interface WorkerReply {
  readonly count: number;
  /** Why the connection of a host has broken, if one ever has. */
  readonly breakage: string | undefined;
}

process.on('message', ([name, ...args]: [keyof WorkerMethods, ...never[]]) => {
  const method: (...args: never[]) => number | Promise<number> = methods[name];
  void Promise.resolve(method(...args)).then((count) => {
    const breakage = hosts.map(({ client }) => client.breakage).find((reason) => reason !== undefined);
    process.send?.({ count, breakage } satisfies WorkerReply);
  });
});
process.on('disconnect', () => process.exit());
