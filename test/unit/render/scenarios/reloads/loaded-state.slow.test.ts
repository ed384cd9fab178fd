// What a service is known to have loaded, where that meets changes of conf.d, operators and the clock.

import { describe, expect, test } from 'vitest';
import { REASONS } from '../../../../../src/render/model/reasons/table.ts';
import { ANY, reasonPattern } from '../../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { pair, started, WEB } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const POLL_MS = 5_000;

describe('a file that gets a service', () => {
  async function writtenWithout(): Promise<Rig> {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    rig.service.restart();
    await rig.put({ '/a': '2' });
    return rig;
  }

  test('is loaded by it, once', async () => {
    const rig = await writtenWithout();
    await rig.configure(resource('x', WEB));
    await rig.renderer.idle();
    expect([rig.service.running, rig.status('x').state]).toEqual([{ x: '2' }, 'up_to_date']);
    await rig.renderer.resync();
    expect(rig.service.reloads).toBe(1);
  });

  test('is loaded only once it has passed the verification', async () => {
    const rig = await writtenWithout();
    rig.onRun = () => 1;
    await rig.configure(resource('x', { ...WEB, verifyCmd: 'verify' }));
    await rig.renderer.idle();
    expect([rig.service.reloads, rig.status('x').state]).toEqual([0, 'failed']);
    rig.onRun = () => 0;
    await rig.advance(POLL_MS);
    expect([rig.service.running, rig.status('x').state]).toEqual([{ x: '2' }, 'up_to_date']);
  });

  test('is loaded by it if it had another one', async () => {
    const rig = await started();
    const { reloads } = rig.service;
    await rig.configure(...pair({ service: { ...SPEC, id: 'web /other' } }));
    await rig.renderer.idle();
    expect([rig.service.reloads - reloads, rig.service.spec.id]).toEqual([1, 'web /other']);
  });
});

test('a retry during a reload gets a reload of its own', async () => {
  const rig = await started();
  const { reloads } = rig.service;
  rig.service.during = () => {
    rig.service.during = () => {};
    rig.renderer.controls.retry('/out/x');
  };
  await rig.put({ '/a': '2' });
  expect([rig.service.reloads - reloads, rig.status('x').state]).toEqual([2, 'up_to_date']);
});

describe('a touched file of a reload_cmd does not stay pending', () => {
  const x = resource('x', { reloadCmd: 'reload' });
  test.each([
    [
      'the clock was set back',
      async (rig: Rig) => {
        rig.clock.wallOffsetMs = -3_600_000;
        await rig.put({ '/a': '1' });
      },
    ],
    [
      'a file has moved in that was reloaded later',
      async (rig: Rig) => {
        await rig.put({ '/b': '2' });
        await rig.configure(x, resource('y', { reloadCmd: 'reload' }));
        await rig.renderer.idle();
      },
    ],
  ])('after %s', async (_what, disturb) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) });
    await rig
      .template('x', '$/a')
      .template('y', '$/b')
      .start(x, resource('y', { reloadCmd: 'other' }));
    await rig.advance(POLL_MS);
    await disturb(rig);
    await rig.advance(POLL_MS);
    rig.files.put('/out/x', '1');
    await rig.renderer.look('cheap');
    await rig.advance(POLL_MS);
    expect(rig.status('x').state).toBe('up_to_date');
  });
});

test('with --sync-only, a change looks at no other file whose reload is due', async () => {
  const names = Array.from({ length: 20 }, (_, at) => `f${at}`);
  const source = sourceOf(Object.fromEntries(names.map((name) => [`/${name}`, '1'])));
  const rig = new Rig({ source, options: { syncOnly: true } });
  for (const name of names) rig.template(name, `$/${name}`);
  await rig.start(...names.map((name) => resource(name, { reloadCmd: 'reload' })));
  const seen = new Set<string>();
  const version = rig.files.version.bind(rig.files);
  rig.files.version = (path) => {
    if (path.startsWith('/out/')) seen.add(path);
    return version(path);
  };
  await rig.put({ '/f0': '2' });
  expect([...seen]).toEqual(['/out/f0']);
});

test('an edit that is made while the new file is being checked is kept as a copy', async () => {
  const copy = '/state/backup/out/x.edit.1';
  const rig = await started({}, { checkCmd: 'check' });
  rig.onRun = () => {
    rig.files.put('/out/x', 'by hand');
    return 0;
  };
  await rig.put({ '/a': '2' });
  expect([rig.out('x'), rig.files.text(copy)]).toEqual(['2', 'by hand']);
  expect(rig.status('x').warning).toContain(copy);
});

test('a retry gets its reload from a reconcile that is about to begin', async () => {
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
  const rig = new Rig({ source: sourceOf({ '/s/a/port': '1' }) }).template('web', '~port');
  await rig.start(resource('web', { dest: '/out/{{name}}', forEach, reloadCmd: 'reload' }));
  for (let turns = 0; turns < 60; turns++) {
    // The reconcile waits for the new item, and finds nothing to write.
    rig.source.put({ '/s/a/port': '1', [`/s/.${turns}/port`]: '1' });
    for (let turn = 0; turn < turns; turn++) await Promise.resolve();
    const { length } = rig.commands;
    rig.renderer.controls.retry('/out/a');
    await rig.renderer.idle();
    expect([rig.commands.length > length, rig.statuses()[0]?.state]).toEqual([true, 'up_to_date']);
  }
});

test('a wait does not succeed if its file is paused before its due reload', async () => {
  const rig = await started({}, { minReloadIntervalMs: 600_000 });
  rig.files.put('/out/x', '2');
  const revision = await rig.put({ '/a': '2' });
  await rig.renderer.controls.pause('/out/x', 0);
  await rig.renderer.idle();
  const waited = rig.wait(revision, 1);
  rig.clock.advance(1);
  expect([rig.service.running?.x, (await waited).timedOut]).toEqual(['1', true]);
});

test.each([undefined, 'sites'])(
  'a wait fails if the file of a deleted item has to stay, which holds back no other (group: %s)',
  async (groupName) => {
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
    const rig = new Rig({ source: sourceOf({ '/s/a/port': '1', '/s/b/port': '1' }) }).template(
      'web',
      '~port',
    );
    await rig.start(resource('web', { ...WEB, dest: '/out/{{name}}', forEach, groupName }));
    rig.files.put('/out/a', 'by hand');
    const revision = await rig.put({ '/s/a/port': null, '/s/b/port': '2' });
    expect((await rig.wait(revision, 1)).errors).toEqual([
      expect.stringMatching(
        reasonPattern({ code: 'NotPruned', detail: `${ANY}${REASONS.Modified.summary}` }, '/out/a'),
      ),
    ]);
    expect([rig.service.running, rig.statuses().map(({ dest }) => dest)]).toEqual([
      { a: 'by hand', b: '2' },
      ['/out/a', '/out/b'],
    ]);
  },
);
