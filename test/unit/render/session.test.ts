import { expect, test } from 'vitest';
import { type Hook, NO_DEFINITIONS } from '../../../src/render/confdir/index.js';
import { NO_COORDINATOR } from '../../../src/render/hooks/index.js';
import { RendererSession, type SessionDeps } from '../../../src/render/session.js';
import { hook } from './hooks/rig.js';
import { Rig } from './scenarios/support/rig.js';

/** Shuts an empty session down while it reads a conf.d with a new hook, and while a caller waits for a key of that hook. */
async function shutDownDuringLoad() {
  const rig = new Rig();
  let hooks = Promise.resolve<readonly Hook[]>([]);
  const deps: SessionDeps = {
    ...rig.deps,
    send: async () => undefined,
    coordinator: NO_COORDINATOR,
    storePosition: async () => undefined,
    confdir: {
      digest: async () => '',
      watch: async () => ({ close: async () => {} }),
      parseCopies: () => [],
      read: async () => ({ ...NO_DEFINITIONS, hooks: await hooks, problems: [] }),
    },
  };
  const session = new RendererSession(rig.source, deps, {
    templates: '/c/templates',
    stateDirectory: '/state',
    intervalMs: 0,
  });
  await session.start();
  let endRead = (): void => {};
  hooks = new Promise((resolve) => {
    endRead = () => resolve([hook('new', ['/jobs'])]);
  });
  const reloaded = session.reload();
  const waited = session.wait(1, 1_000, { keys: ['/jobs/1'] });
  await session.shutdown(0);
  endRead();
  await reloaded;
  await new Promise(setImmediate);
  return { session, waited };
}

test('no hook starts after a shutdown', async () => {
  const { session } = await shutDownDuringLoad();
  expect(session.hooks.reports()).toEqual([]);
});

test("a wait doesn't succeed if a shutdown keeps a changed conf.d from being loaded", async () => {
  const { waited } = await shutDownDuringLoad();
  expect(await waited).toMatchObject({ timedOut: true });
});
