import { expect, test, vi } from 'vitest';
import { sleep } from '../../../../src/lib/io/index.ts';
import { AcceptedRequests } from '../../../../src/services/drain/accepted.ts';
import { Resolver, Targets } from '../../../../src/services/drain/targets.ts';
import type { FileChange, NewContent } from '../../../../src/services/types.ts';
import { SimulatedHost, systemError } from '../simulated-host.ts';

const { signal } = new AbortController();
const WAITING = { state: 'pending', connections: 1 };

/** Files route to the server if one of them says `server`. */
function balancer() {
  const host = new SimulatedHost();
  const main = host.start('web');
  let worker = host.start('web', { parent: main.pid });
  const accepted = new AcceptedRequests(host);
  const routesWith = vi.fn(async (files: readonly NewContent[]) =>
    files.some(({ after }) => after?.toString('latin1', 0, 6) === 'server'),
  );
  const workers = {
    current: async <T extends { pid: number }>(all: readonly T[]) =>
      all.filter(({ pid }) => pid === worker.pid),
  };
  const replace = (): void => {
    worker = host.start('web', { parent: main.pid });
  };
  return {
    host,
    routesWith,
    replace,
    connect: (isInbound = true): void => {
      const inode = host.traffic.size + 1;
      host.traffic.set(inode, { isInbound, unsentBytes: 0, unreadBytes: 0 });
      worker.sockets.add(inode);
    },
    change: async (before: string, more: Partial<FileChange> = {}, isReload = true): Promise<void> => {
      const file = { dest: '/a', before: Buffer.from(before), after: Buffer.from(''), ...more };
      await accepted.beginChange([file], main, workers, isReload);
      if (isReload) replace();
      accepted.endChange();
    },
    observe: async () => {
      const targets = new Targets([{ host: '127.0.0.1', port: 80 }], new Resolver(host));
      const processes = await host.processes.children(main.pid);
      return host.finish(
        accepted.observe({
          name: 'web',
          targets,
          processes,
          current: [worker],
          reports: undefined,
          routesWith,
        }),
      );
    },
  };
}

test('only the clients of workers whose files route to the server count', async () => {
  const { connect, change, observe, routesWith } = balancer();
  for (const before of ['not yet', 'server', 'no longer']) {
    connect();
    await change(before);
  }
  connect();
  expect([await observe(), await observe()]).toMatchObject([WAITING, WAITING]);
  expect(routesWith).toHaveBeenCalledTimes(3);
});

test('an old worker keeps the versions of files that change later, also without a reload', async () => {
  const { connect, change, observe } = balancer();
  connect();
  await change('other');
  expect(await observe()).toEqual({ state: 'drained' });
  await change('server', { dest: '/b' }, false);
  expect(await observe()).toMatchObject(WAITING);
});

test.each<[string, string, Partial<FileChange>]>([
  ['is missing', '', { before: undefined }],
  ['is only assumed', '', { isBeforeAssumed: true }],
  ['is too large to keep', '', { before: Buffer.alloc(33 << 20) }],
])('a worker counts if a version of its files %s', async (_what, before, more) => {
  const { connect, change, observe } = balancer();
  connect();
  await change(before, more);
  expect(await observe()).toMatchObject(WAITING);
});

test('a worker counts that somebody else has replaced', async () => {
  const { connect, change, replace, observe } = balancer();
  await change('other', {}, false);
  connect();
  replace();
  await change('other');
  expect(await observe()).toMatchObject(WAITING);
});

test('a worker counts whose files cannot be judged', async () => {
  const { connect, change, observe, routesWith } = balancer();
  connect();
  await change('other');
  routesWith.mockRejectedValue(new Error('unreadable'));
  expect(await observe()).toMatchObject(WAITING);
});

test('a worker with clients is watched for a second after its reload', async () => {
  const { host, connect, change, observe } = balancer();
  await change('server');
  expect(await observe()).toEqual({ state: 'drained' });
  connect();
  connect(false);
  await change('server');
  expect(await observe()).toMatchObject({ state: 'pending' });
  await host.finish(sleep(host.clock, 1_000, signal));
  expect(await observe()).toEqual({ state: 'drained' });
});

test("a torn reading doesn't pass for zero, and a lack of permission is mentioned", async () => {
  const { host, connect, change, observe } = balancer();
  connect();
  await change('server');
  vi.spyOn(host.sockets, 'traffic').mockResolvedValueOnce(new Map());
  expect(await observe()).toMatchObject(WAITING);
  host.sockets.heldBy = () => Promise.reject(systemError('EACCES'));
  expect(await observe()).toEqual({ state: 'drained', reason: expect.stringContaining('may not see') });
});
