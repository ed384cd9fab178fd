import { expect, test, vi } from 'vitest';
import { DrainObserver } from '../../../../src/services/drain/observer.ts';
import type { Routing, WorkerReports, Workers } from '../../../../src/services/drain/types.ts';
import type { ProcessLookup } from '../../../../src/services/process/find.ts';
import { SocketHolders } from '../../../../src/services/process/holders.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { SimulatedHost, type SimulatedProcess, systemError } from '../simulated-host.ts';

const SERVER = { host: '127.0.0.1', port: 80 };
const SPEC = {
  name: 'web',
  programs: ['web'],
  config: '/a.cfg',
  startCmd: 'web -f /a.cfg',
  proof: { type: 'exit' },
} as unknown as ServiceSpec;

function balancer(withoutReports?: Workers) {
  const host = new SimulatedHost();
  const main = host.start('web', { title: 'web -f /a.cfg' });
  const observer = new DrainObserver(host, new SocketHolders(host));
  const connect = ({ sockets, user = 0 }: SimulatedProcess): void => {
    const inode = host.connections.length + 1;
    host.connections.push({ peer: '127.0.0.1:80', localPort: 40_000 + inode, inode, uid: user });
    sockets.add(inode);
  };
  const observe = async (routing: Routing = { routes: [] }, address = SERVER, reports?: WorkerReports) => {
    const lookup: ProcessLookup = host.running.has(main.pid)
      ? { state: 'running', main, hasPidFile: true }
      : { state: 'crashed', reason: '', unit: undefined, exitedPid: main.pid };
    const reporting = reports && {
      current: async <T>(children: T) => children,
      routesWith: async () => true,
      reports: () => reports,
    };
    const workers = reporting ?? withoutReports;
    const driver = { routing: async () => routing, ...(workers && { workers }) };
    const lookups = await observer.resolver.lookUp([address.host]);
    const request = { addresses: [address], since: undefined, dests: [], identification: undefined, lookups };
    const service = { spec: SPEC, lookup, driver, wasSeen: true };
    return (await observer.observe(service, request, new AbortController().signal)).state;
  };
  return { host, main, connect, observe };
}

test('workers and predecessors count, but neither other programs nor other instances', async () => {
  const { host, main, connect, observe } = balancer();
  connect(host.start('curl'));
  connect(host.start('web', { parent: host.start('web', { title: 'web -f /other.cfg' }).pid }));
  connect(host.start('web', { pids: [900, 1], pid: 900 }));
  expect(await observe()).toEqual({ state: 'drained' });
  connect(host.start('web', { parent: main.pid }));
  connect(host.start('web', { title: 'web -f /a.cfg -sf 5' }));
  expect(await observe()).toMatchObject({ state: 'pending', connections: 2 });
  expect(await observe(undefined, { host: 'localhost', port: 80 })).toMatchObject({ connections: 2 });
  expect(await observe(undefined, { host: 'unknown', port: 80 })).toMatchObject({ state: 'unobservable' });
});

test('a worker that has outlived its master counts until it exits', async () => {
  const { host, main, connect, observe } = balancer();
  const worker = host.start('web');
  connect(worker);
  host.kill(main.pid);
  expect(await observe()).toMatchObject({ connections: 1 });
  host.kill(worker.pid);
  expect(await observe()).toEqual({ state: 'drained', reason: "web isn't running" });
});

test("a load balancer that isn't found doesn't count as stopped while its program has a connection", async () => {
  const { host, main, connect, observe } = balancer();
  host.kill(main.pid);
  connect(host.start('health-checker'));
  expect(await observe()).toMatchObject({ state: 'drained' });
  connect(host.start('web', { title: 'web -f /other.cfg', pids: [900, 1], pid: 900 }));
  expect(await observe()).toMatchObject({
    state: 'unobservable',
    reason: expect.stringContaining('process 900 (web) has a connection'),
    connections: 1,
  });
});

test('the connections to a server that still gets requests are counted too', async () => {
  const { main, connect, observe } = balancer();
  connect(main);
  expect(await observe({ routes: ['backend web'] })).toMatchObject({ state: 'routed', connections: 1 });
});

test("a load balancer that may run in another container of the pod doesn't count as stopped", async () => {
  const { host, main, observe } = balancer();
  host.kill(main.pid);
  host.isContained = true;
  expect(await observe()).toMatchObject({ state: 'drained' });
  host.hiddenListeners.push({ protocol: 'tcp', address: '0.0.0.0', port: 8080, inode: 1 });
  expect(await observe()).toMatchObject({
    state: 'unobservable',
    reason: expect.stringContaining('shareProcessNamespace'),
  });
});

test("a connection that its worker reports as idle doesn't count, also after it has been counted", async () => {
  const { host, main, connect, observe } = balancer();
  const [worker, other] = [host.start('web', { parent: main.pid }), host.start('web', { parent: main.pid })];
  const withIdle = (...ports: number[]) =>
    observe(undefined, SERVER, {
      idlePorts: async ({ pid }) => (pid === worker.pid ? new Set(ports) : undefined),
      accepted: async () => undefined,
    });
  for (const holder of [worker, worker, other]) connect(holder);
  expect(await withIdle()).toMatchObject({ connections: 3 });
  expect(await withIdle(40_001)).toMatchObject({ connections: 2 });
  expect(await withIdle(40_001, 40_002, 40_003)).toMatchObject({ connections: 1 });
  host.kill(other.pid);
  expect(await withIdle(40_001, 40_002)).toEqual({ state: 'drained' });
  host.sockets.heldBy = () => Promise.reject(systemError('EACCES'));
  expect(await withIdle(40_001, 40_002, 40_003)).toEqual({ state: 'drained' });
});

test("a request that is passed on during an observation isn't missed", async () => {
  const { host, main, connect, observe } = balancer();
  const worker = host.start('web', { parent: main.pid });
  const state = await observe(undefined, SERVER, {
    idlePorts: async () => undefined,
    async accepted() {
      connect(worker);
      return { requests: 0, hasClients: true };
    },
  });
  expect(state).toMatchObject({ state: 'pending', connections: 1 });
});

test('connections are counted again only if an old worker may have passed a request on', async () => {
  const { host, main, connect, observe } = balancer({
    current: async (children) => children.slice(0, 1),
    routesWith: async () => true,
  });
  host.start('web', { parent: main.pid });
  const read = vi.spyOn(host.sockets, 'connections');
  expect(await observe()).toEqual({ state: 'drained' });
  expect(read).toHaveBeenCalledTimes(2);
  const old = host.start('web', { parent: main.pid });
  vi.spyOn(host.sockets, 'heldBy').mockImplementationOnce(async () => {
    connect(old);
    throw systemError('EACCES');
  });
  expect(await observe()).toMatchObject({ reason: 'web has 1 connection' });
});

test('neither a lack of permission, nor a failed read, nor a torn one passes for zero', async () => {
  const { host, main, connect, observe } = balancer();
  connect(host.start('web', { parent: main.pid, user: 33 }));
  host.sockets.heldBy = () => Promise.reject(systemError('EACCES'));
  expect(await observe()).toMatchObject({ connections: 1 });
  const reads = [[], host.connections];
  host.sockets.connections = async () => reads.shift() ?? Promise.reject(systemError('EMFILE'));
  expect(await observe()).toMatchObject({ connections: 1 });
  expect(await observe()).toMatchObject({ state: 'pending' });
});

test('the table is read again only when its connections are closed, and may then have new ones', async () => {
  const { host, main, connect, observe } = balancer();
  const worker = host.start('web', { parent: main.pid });
  const read = vi.spyOn(host.sockets, 'connections');
  const closeAll = (): void => {
    worker.sockets.clear();
    host.connections.fill({ peer: 'closed', localPort: 0, inode: 0, uid: 0 });
  };
  connect(worker);
  for (let poll = 0; poll < 3; poll++) expect(await observe()).toMatchObject({ connections: 1 });
  expect(read).toHaveBeenCalledTimes(1);
  closeAll();
  connect(worker);
  expect(await observe()).toMatchObject({ connections: 1 });
  closeAll();
  expect(await observe()).toEqual({ state: 'drained' });
  expect(read).toHaveBeenCalledTimes(3);
});

test('a second instance on the port of the load balancer holds a drain up, and is named', async () => {
  const { host, main, observe } = balancer();
  host.listen(main, 443);
  const second = host.start('other');
  host.listen(second, 443);
  expect(await observe()).toEqual({
    state: 'pending',
    reason: expect.stringContaining(`process ${second.pid}`),
  });
  host.kill(second.pid);
  expect(await observe()).toEqual({ state: 'drained' });
});
