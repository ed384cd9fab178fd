// The answers of a real renderer, where revisions can mislead.

import { expect, test } from 'vitest';
import type { FleetRequest } from '../../../../src/fleet/requests/records.ts';
import { waitHandler } from '../../../../src/fleet/requests/wait.ts';
import { judgedWait } from '../../../support/judged-wait.ts';
import { Rig, resource, sourceOf } from '../../render/scenarios/support/rig.ts';

async function started(more: Parameters<typeof resource>[1] = {}): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/v': 'old' }, 100) }).template('x', '$/v');
  rig.onRun = (command) =>
    (command === 'check' ? rig.source.keys.get('/v') : rig.out('x')) === 'bad' ? 1 : 0;
  return await rig.start(resource('x', { checkCmd: 'check', ...more }));
}

function ask({ renderer }: Rig, request: Partial<FleetRequest<'wait'>>) {
  const handler = waitHandler({ wait: judgedWait(() => renderer) });
  return handler({ hosts: '', ...request }, 1_000, new AbortController().signal);
}

async function restore(rig: Rig): Promise<void> {
  rig.source.revision = 5;
  rig.source.keys.set('/v', 'older');
  rig.source.sendSnapshot();
  rig.source.confirm();
  await rig.renderer.idle();
}

test.each(['good', 'bad'])(
  'after a restore, a file is blocked, whatever %s change it had lost',
  async (value) => {
    const rig = await started();
    await rig.put({ '/v': 'newer' });
    await rig.put({ '/v': value });
    await restore(rig);
    const revision = await rig.put({ '/v': 'new' });
    expect(await ask(rig, { revision, change: { keys: ['/v'], since: revision } })).toMatchObject({
      state: 'blocked',
    });
    expect(await ask(rig, { revision })).toMatchObject({ state: 'blocked' });
  },
);

test('after a restore, a paused file has none of the new revisions', async () => {
  const rig = await started();
  await rig.renderer.controls.pause('/out/x', 0);
  await restore(rig);
  const revision = await rig.put({ '/other': '1' });
  expect((await ask(rig, { revision }))?.state).toMatch(/paused|blocked/);
});

test('a revision that has failed stays a failure while a later change waits', async () => {
  const rig = await started({
    checkCmd: undefined,
    reloadCmd: 'reload',
    rollbackOnReloadFailure: true,
    minReloadIntervalMs: 1_000,
  });
  await rig.advance(1_000);
  const revision = await rig.put({ '/v': 'bad' });
  await rig.put({ '/v': 'good' });
  expect(rig.status('x').state).toBe('pending');
  expect(await ask(rig, { revision })).toMatchObject({ state: 'failed' });
});

test('there is no answer while the source is lost, since the store may have been restored', async () => {
  const rig = await started();
  rig.source.lose('refused');
  const answer = ask(rig, { revision: 6, change: { keys: ['/v'], since: 6 } });
  await restore(rig);
  await rig.put({ '/v': 'new' });
  rig.source.find('etcd');
  expect(await answer).toMatchObject({ state: 'blocked' });
});
