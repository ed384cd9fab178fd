import { beforeEach, expect, test } from 'vitest';
import { sleep } from '../../../src/lib/io/clock.ts';
import type { ServiceSpec } from '../../../src/services/types.ts';
import { webSpec } from './fake-web-server.ts';
import { apply, host, newHost, services, web } from './service-fixture.ts';

const MINUTE_MS = 60_000;

beforeEach(newHost);

const wait = () => host.finish(sleep(host.clock, MINUTE_MS));

/** How many whole minutes ago the service has read its files of a role. */
async function minutesSinceLoad(more: Partial<ServiceSpec> = {}, role = 'main'): Promise<number | undefined> {
  const { process } = services({ ...webSpec, ...more });
  const loadedAt = await host.finish(Promise.resolve(process?.loadedAt?.(role)));
  return loadedAt === undefined ? undefined : Math.floor((host.clock.wallMs() - loadedAt) / MINUTE_MS);
}

test('the workers show the last reload, but not one that is added later', async () => {
  await wait();
  await apply('second');
  await wait();
  host.start('web', { parent: web.main?.pid ?? 0, title: 'web: worker' });
  expect(await minutesSinceLoad()).toBe(1);
});

test('the main process shows the load of a file that is read only at a start', async () => {
  await wait();
  await apply('second');
  await wait();
  expect(await minutesSinceLoad({ reload: 'restart', proof: { type: 'exit' } })).toBe(2);
});

test("nothing shows it if a reload replaces no process, if the file needs none, or if the service doesn't run", async () => {
  await wait();
  expect(await minutesSinceLoad({ id: 'other', proof: { type: 'sockets' } })).toBeUndefined();
  const live = {
    reload: undefined,
    proof: { type: 'exit' },
    proofTimeoutMs: 0,
    restartFor: [],
    listen: [],
  } as const;
  expect(await minutesSinceLoad({ roles: { live } }, 'live')).toBeUndefined();
  web.crash();
  expect(await minutesSinceLoad()).toBeUndefined();
});
