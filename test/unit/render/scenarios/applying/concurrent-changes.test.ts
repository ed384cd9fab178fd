// Orders of events and failures that the simulation (test/sim/renderer/) has found.

import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

function sites(more: Partial<Resource> = {}): Resource {
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  return resource('site', { dest: '/out/{{name}}.conf', forEach, reloadCmd: 'reload', ...more });
}

/** Lets everything happen that waits for no timer and no command. */
async function runTasks(rig: Rig): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await rig.clock.yield();
}

/** Makes a call wait until the returned function is called. */
function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}

describe('a for_each', () => {
  test('adds an item in the same reload as another file of the transaction', async () => {
    const rig = new Rig({ source: sourceOf({ '/main': '1', '/sites/a': '1' }) });
    await rig
      .template('main', '$/main')
      .template('site', '#NAME')
      .start(resource('main', { reloadCmd: 'reload' }), sites());
    const before = rig.commands.length;
    const resolve = rig.files.resolve.bind(rig.files);
    rig.files.resolve = async (path) => {
      if (path === '/out/b.conf') await runTasks(rig);
      return resolve(path);
    };
    await rig.put({ '/main': '2', '/sites/b': '1' });
    expect([rig.out('main'), rig.out('b.conf')]).toEqual(['2', 'b']);
    expect(rig.commands.slice(before)).toEqual(['reload']);
  });

  test('still removes the files of an earlier process if the state directory was unreadable at first', async () => {
    const first = new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1' }) });
    await first.template('site', '#NAME').start(sites());
    const rig = new Rig({ files: first.files.reboot('all'), source: sourceOf({ '/sites/a': '1' }, 2) });
    await rig.renderer.start();
    const list = rig.files.list.bind(rig.files);
    rig.files.list = (directory) => Promise.reject(systemError('EIO', directory));
    await expect(rig.configure(sites())).rejects.toThrow('EIO');
    rig.files.list = list;
    await rig.configure(sites());
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.files.paths('/out')).toEqual(['/out/a.conf']);
  });
});

test('a retry of one file takes the debounced changes of its [[group]] along', async () => {
  const grouped = { groupName: 'g', reloadCmd: 'reload', wait: { minMs: 100, maxMs: 400 } };
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key').template('b', '$/key');
  await rig.start(resource('a', grouped), resource('b', grouped));
  await rig.put({ '/key': '2' });
  rig.renderer.controls.retry('/out/a');
  await rig.renderer.idle();
  expect([rig.out('a'), rig.out('b')]).toEqual(['2', '2']);
});

test('a file is pending while a resync repairs it', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  await rig.start(resource('a'));
  const { opened, open } = gate();
  const rename = rig.files.rename.bind(rig.files);
  rig.files.rename = (from, to) => opened.then(() => rename(from, to));
  rig.files.put('/out/a', 'by hand');
  const resync = rig.renderer.resync();
  await runTasks(rig);
  await rig.renderer.look('cheap');
  expect(rig.status('a').state).toBe('pending');
  open();
  await resync;
  expect(rig.out('a')).toBe('1');
});

test('a resume that could not be saved is saved when it is repeated', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  await rig.start(resource('a'));
  await rig.renderer.controls.pause('/out/a', 0);
  rig.files.fail = (step, path) => (step === 'remove' ? systemError('EIO', path) : undefined);
  await expect(rig.renderer.controls.resume('/out/a')).rejects.toThrow('EIO');
  rig.files.fail = () => undefined;
  await rig.renderer.controls.resume('/out/a');
  await rig.renderer.shutdown(0);
  const next = await new Rig({ files: rig.files.reboot('all'), source: rig.source }).start(resource('a'));
  expect(next.status('a').lastError).toBe('');
});

test('a file of a [[group]] recovers by itself after its record could not be saved', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  await rig.start(resource('a', { groupName: 'g', reloadCmd: 'reload' }));
  const before = rig.commands.length;
  rig.files.fail = (step, path) =>
    step === 'create' && rig.commands.length > before ? systemError('EIO', path) : undefined;
  // With the same jitter, the retries of the group and of the file would be due together.
  let jitter = 0;
  rig.deps.random.float = () => (jitter += 0.01);
  await rig.put({ '/key': '2' });
  expect(rig.status('a').state).toBe('failed');
  rig.files.fail = () => undefined;
  for (let step = 0; step < 1_000; step++) await rig.advance(2);
  expect(rig.status('a').state).toBe('up_to_date');
});

test('a wait warns of a stopped service even if the revision needs no write', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  rig.service.status = 'is stopped';
  await rig.start(resource('a', { service: SPEC }));
  const { files, warnings } = await rig.wait(await rig.put({ '/key': '1' }), 1_000);
  expect(files).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('it was stopped')]);
});

test('a wait warns of a stopped service even if the file is being removed with its item by then', async () => {
  const rig = new Rig({ source: sourceOf({ '/shared': '1', '/sites/a': '1', '/sites/b': '1' }) });
  rig.service.status = 'is stopped';
  await rig
    .template('site', '$/shared')
    .template('slow', '$/shared')
    .start(
      sites({ service: SPEC, reloadCmd: undefined }),
      resource('slow', { wait: { minMs: 100, maxMs: 400 } }),
    );
  const waited = rig.wait(await rig.put({ '/shared': '2' }), 1_000);
  const { opened, open } = gate();
  const remove = rig.files.remove.bind(rig.files);
  rig.files.remove = (path) => (path === '/out/a.conf' ? opened.then(() => remove(path)) : remove(path));
  rig.source.put({ '/sites/a': null });
  await runTasks(rig);
  rig.clock.advance(500);
  expect((await waited).warnings).toContainEqual(expect.stringMatching(/a\.conf.*it was stopped/));
  open();
});

test('a wait ignores the failed removal of an item that has never read its key', async () => {
  const rig = new Rig({ source: sourceOf({ '/main': '1', '/sites/a': '1', '/sites/b': '1' }) });
  await rig.template('main', '$/main').template('site', '#NAME').start(resource('main'), sites());
  rig.files.fail = (step, path) =>
    step === 'remove' && path === '/out/a.conf' ? systemError('EIO', path) : undefined;
  const deleted = await rig.put({ '/sites/a': null });
  expect(await rig.wait(await rig.put({ '/main': '2' }), 1)).toMatchObject({ problems: [], timedOut: false });
  expect((await rig.wait(deleted, 1)).problems).toMatchObject([{ subject: '/out/a.conf' }]);
});

test("a group that finishes its journal doesn't reload for an item that has moved to another group", async () => {
  const keys = { '/shared': '1', '/sites/a': '1' };
  const main = resource('main', { reloadCmd: 'reload' });
  const first = new Rig({ source: sourceOf(keys) }).template('main', '$/shared').template('site', '$/shared');
  await first.start(main, sites());
  first.onRun = () => {
    first.files.crashAt = 0;
    return 0;
  };
  first.source.put({ '/shared': '2' });
  await first.files.crashed;

  const rig = new Rig({ source: sourceOf(keys, 3), files: first.files.reboot('all') });
  const { opened, open } = gate();
  const rename = rig.files.rename.bind(rig.files);
  rig.files.rename = (from, to) =>
    to === '/out/main' ? opened.then(() => rename(from, to)) : rename(from, to);
  await rig.renderer.start();
  // The items of a renamed for_each are unknown until the keys arrive, which they do in the middle of the rollback.
  await rig.configure(main, sites({ name: 'renamed', service: SPEC, reloadCmd: undefined }));
  await runTasks(rig);
  rig.source.sendSnapshot();
  await runTasks(rig);
  open();
  await rig.renderer.idle();
  expect(rig.commands).toEqual(['reload']);
  expect(JSON.stringify(rig.ran[0]?.options.env)).not.toContain('a.conf');
  expect(rig.service.running).toMatchObject({ 'a.conf': '1' });
});

test('a wait reports the failure of a file that has only just begun to read its key', async () => {
  const rig = new Rig({ source: sourceOf({ '/second': '1' }) }).template('a', '$/first $/second');
  rig.onRun = () => 1;
  await rig.start(resource('a', { checkCmd: 'check' }));
  rig.source.put({ '/first': '1' });
  const { problems } = await rig.wait(await rig.put({ '/second': '2' }), 1_000);
  expect(problems).toMatchObject([{ subject: '/out/a' }]);
});

describe('what is said about a file', () => {
  test('is not that a change has arrived, if the file is paused and its next render would read the key', async () => {
    const rig = await new Rig({ source: sourceOf({ '/b': '1' }) })
      .template('x', '$/a $/b')
      .start(resource('x'));
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/a': '1' });
    await rig.put({ '/b': '2' });
    const { problems } = await rig.renderer.wait(rig.renderer.status().sourceRevision, 0);
    expect(problems.map(({ subject }) => subject)).toEqual(['/out/x']);
  });

  test('is not that it is up to date, while the reconcile that has found an edit is still running', async () => {
    const shared = { reloadCmd: 'reload', onDrift: 'report' } as const;
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
      .template('x', '$/a')
      .template('y', '$/a')
      .start(resource('x', shared), resource('y', { ...shared, onDrift: 'repair' }));
    const states: string[] = [];
    rig.onRun = () => {
      states.push(rig.status('x').state);
      return 0;
    };
    for (const name of ['x', 'y']) rig.files.put(`/out/${name}`, 'edited');
    await rig.renderer.resync();
    expect(states).toEqual(['pending']);
  });
});

test('an edited file is not up to date while it is being paused', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  await rig.start(resource('a'));
  const { opened, open } = gate();
  const read = rig.files.read.bind(rig.files);
  rig.files.read = (path) => (path === '/out/a' ? opened.then(() => read(path)) : read(path));
  rig.files.put('/out/a', 'by hand');
  await rig.renderer.controls.pause('/out/a', 0);
  await runTasks(rig);
  const checked = rig.renderer.look('cheap');
  open();
  await checked;
  expect(rig.status('a').state).not.toBe('up_to_date');
  await rig.renderer.idle();
  expect(rig.status('a').state).toBe('paused');
});

describe('a mount that has just begun to hang', () => {
  /** Makes `version` hang for a path until the returned function is called. */
  function hang(rig: Rig, hanging: string): () => void {
    const { opened, open } = gate();
    const version = rig.files.version.bind(rig.files);
    rig.files.version = (path) => (path === hanging ? opened.then(() => version(path)) : version(path));
    return open;
  }

  async function checkDriftUntilTimeout(rig: Rig): Promise<void> {
    const checked = rig.renderer.look('cheap');
    await runTasks(rig);
    rig.clock.advance(1_000);
    await checked;
  }

  test('has no file that is up to date, until it responds', async () => {
    const rig = await started();
    const revision = await rig.put({ '/a': '2' });
    const { reloads } = rig.service;
    const respond = hang(rig, '/out/x');
    const waiting = rig.wait(revision, 1);
    await checkDriftUntilTimeout(rig);
    expect(rig.statuses().map(({ state }) => state)).toEqual(['failed', 'up_to_date']);
    expect((await waiting).errors).toEqual([expect.stringContaining("doesn't respond")]);
    respond();
    await runTasks(rig);
    expect(rig.status('x').state).toBe('up_to_date');
    await rig.advance(5_000);
    expect(rig.service.reloads).toBe(reloads);
  });

  test('hides no edit that somebody has loaded and undone meanwhile', async () => {
    const rig = await started();
    const respond = hang(rig, '/out/x');
    rig.files.put('/out/x', 'by hand');
    rig.service.restart();
    // A poll finds the new generation, and its scan times out.
    rig.clock.advance(5_000);
    await runTasks(rig);
    await rig.advance(1_000);
    rig.files.put('/out/x', '1');
    respond();
    await runTasks(rig);
    await rig.advance(5_000);
    expect([rig.service.running?.x, rig.status('x').state]).toEqual(['1', 'up_to_date']);
  });
});

test('a wait fails for a key that only the new definition of a stalled file reads', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) }).template('x', '$/a');
  await rig.start(resource('x', { subtrees: ['/a'], reloadCmd: 'reload' }));
  rig.files.fail = (_step, path) => (path.endsWith('.json.tmp') ? systemError('ENOSPC', path) : undefined);
  await rig.put({ '/a': '2' });
  await rig.template('x', '$/b').configure(resource('x', { subtrees: ['/b'], reloadCmd: 'reload' }));
  await rig.renderer.idle();
  const { errors } = await rig.wait(await rig.put({ '/b': '3' }), 1);
  expect(errors).toEqual([expect.stringContaining('ENOSPC')]);
});

test('a wait fails for a change that a stopped service has skipped, and has failed to start with later', async () => {
  const rig = new Rig({ source: sourceOf({ '/key': '1' }) }).template('a', '$/key');
  await rig.start(resource('a', { service: SPEC }));
  rig.service.status = 'is stopped';
  const revision = await rig.put({ '/key': 'bad' });
  rig.service.status = 'runs';
  rig.service.running = undefined;
  await rig.put({ '/key': 'still bad' });
  expect((await rig.renderer.wait(revision, 1)).problems).toMatchObject([
    { subject: '/out/a', reason: { code: 'ServiceFailed' } },
    { reason: { code: 'ServiceCrashed' } },
  ]);
});

test('a record whose save has failed after the rename is not taken for an old copy', async () => {
  const source = sourceOf({ '/key': '1' });
  const first = await new Rig({ source }).template('a', '$/key').start(resource('a'));
  await first.renderer.shutdown();
  source.put({ '/key': '2' });
  const rig = new Rig({ source, files: first.files });
  rig.clock.advance(10_000);
  rig.files.put('/out/a', 'by hand');
  rig.clock.advance(10_000);
  rig.onRun = () => 1;
  rig.files.fail = (step, path) =>
    step === 'sync directory' && path === '/state' ? systemError('EIO', path) : undefined;
  await rig.start(resource('a', { checkCmd: 'check' }));
  source.confirm();
  await rig.renderer.idle();
  rig.onRun = () => 0;
  rig.files.fail = () => undefined;
  await rig.put({ '/key': '3' });
  await rig.advance(60_000);
  expect(rig.out('a')).toBe('3');
});

test('the file of an item that has come back is not removed while the items are being updated', async () => {
  const rig = new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1' }) }).template('site', '#ITEM');
  await rig.start(sites({ reloadCmd: undefined }));
  rig.files.fail = (step, path) =>
    step === 'remove' && path === '/out/a.conf' ? systemError('EIO', path) : undefined;
  await rig.put({ '/sites/a': null });
  rig.files.fail = () => undefined;
  const { opened, open } = gate();
  const resolve = rig.files.resolve.bind(rig.files);
  rig.files.resolve = (path) => {
    rig.files.resolve = resolve;
    return opened.then(() => resolve(path));
  };
  rig.source.put({ '/sites/a': '1' });
  await runTasks(rig);
  rig.clock.advance(10_000);
  await runTasks(rig);
  expect(rig.out('a.conf')).toBeDefined();
  open();
  await rig.renderer.idle();
  expect(rig.statuses().map(({ state }) => state)).toEqual(['up_to_date', 'up_to_date']);
});

test('the record of a file that was only reloaded is saved again if that has failed', async () => {
  const declared = ['a', 'b'].map((name) => resource(name, { reloadCmd: 'reload' }));
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('a', '$/a')
    .template('b', '$/b');
  await rig.start(...declared);
  rig.onRun = () => 1;
  await rig.put({ '/a': '2' });
  const record = rig.files.paths('/state').find((path) => rig.files.text(path)?.includes('"/out/a"'));
  rig.onRun = () => {
    rig.files.fail = (_step, path) => (path === `${record}.tmp` ? systemError('EIO', path) : undefined);
    return 0;
  };
  await rig.put({ '/b': '2' });
  await rig.advance(1_000);
  rig.files.fail = () => undefined;
  await rig.advance(60_000);
  await rig.renderer.shutdown();
  const again = await new Rig({ source: rig.source, files: rig.files }).start(...declared);
  expect(again.commands).toEqual([]);
});

test('a wait includes a new item that a load of conf.d finds before the update of the items', async () => {
  const rig = new Rig({ source: sourceOf({ '/sites/a': '1' }) }).template('site', '#ITEM');
  const declared = sites({ checkCmd: 'check' });
  await rig.start(declared);
  rig.onRun = () => 1;
  const loaded = rig.configure(declared);
  const revision = rig.source.put({ '/sites/b': '1' });
  rig.source.put({ '/other': '1' });
  await loaded;
  await rig.renderer.idle();
  expect((await rig.wait(revision, 1)).errors).toEqual([expect.stringContaining('/out/b.conf')]);
});

test('a wait ignores an item that was deleted before its revision, even if its group was busy then', async () => {
  const rig = new Rig({ source: sourceOf({ '/main': '1', '/sites/a': '1', '/sites/b': '1' }) });
  const declared = [
    resource('main', { groupName: 'g', reloadCmd: 'reload', checkCmd: 'check' }),
    sites({ groupName: 'g' }),
  ];
  rig.template('main', '$/main').template('site', '#NAME $/shared').source.put({ '/shared': '1' });
  await rig.start(...declared);
  await rig.renderer.shutdown();
  rig.source.put({ '/main': '2', '/shared': '2' });
  const next = new Rig({ source: rig.source, files: rig.files });
  next.onRun = () => 1;
  await next.start(...declared);
  const { opened, open } = gate();
  next.onRun = () => opened.then(() => 1);
  next.source.put({ '/main': '3' });
  await runTasks(next);
  next.source.put({ '/sites/a': null });
  const waited = next.wait(next.source.put({ '/sites/b': null }), 1_000);
  await runTasks(next);
  open();
  expect((await waited).problems).toMatchObject([{ subject: '/out/b.conf' }]);
});

test('a wait ignores the failure of another item that is deleted later, while its group is busy', async () => {
  const rig = new Rig({ source: sourceOf({ '/sites/a/host': '1', '/sites/b/host': '1' }) });
  await rig.template('site', '~host').start(sites({ checkCmd: 'check' }));
  rig.onRun = () => 1;
  const failed = await rig.put({ '/sites/b/host': '2' });
  const { opened, open } = gate();
  rig.onRun = (_, { env }) => (JSON.stringify(env).includes('b.conf') ? 1 : 0);
  const applied = await rig.put({ '/sites/a/host': '2' });
  rig.onRun = () => opened.then(() => 0);
  rig.source.put({ '/sites/a/host': '3' });
  await runTasks(rig);
  rig.source.put({ '/sites/b/host': null });
  await runTasks(rig);
  expect(await rig.wait(applied, 1)).toMatchObject({ problems: [], timedOut: false });
  expect((await rig.wait(failed, 1)).problems).toMatchObject([{ subject: '/out/b.conf' }]);
  open();
});

test('a service is reloaded if a failed verification replaces an edit that it has loaded', async () => {
  const declared = ['a', 'b'].map((name) => resource(name, { service: SPEC, verifyCmd: 'verify' }));
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('a', '$/a')
    .template('b', '$/b');
  await rig.start(...declared);
  rig.files.put('/out/a', 'by hand');
  await rig.put({ '/b': '2' });
  expect(rig.service.running).toEqual({ a: 'by hand', b: '2' });
  rig.onRun = () => (rig.out('b') === 'broken' ? 1 : 0);
  rig.source.put({ '/b': 'broken' });
  await rig.renderer.resync();
  await rig.advance(60_000);
  expect(rig.service.running).toEqual({ a: '1', b: '2' });
});

test('a service is not reloaded if a swap fails and leaves an edit in place', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('a', '$/a');
  await rig.start(resource('a', { service: SPEC }));
  rig.files.put('/out/a', 'by hand');
  rig.files.fail = (step, path) =>
    step === 'rename' && path.startsWith('/out/') ? systemError('EIO', path) : undefined;
  await rig.put({ '/a': '2' });
  expect(rig.status('a').state).toBe('failed');
  expect(rig.out('a')).toBe('by hand');
  expect(rig.service.running).toEqual({ a: '1' });
});

test("a wait fails if a later revision ends the file's first render before it reads the key", async () => {
  const rig = new Rig({ source: sourceOf({ '/own': '1', '/shared': '1' }) }).template('a', '$/own $/shared');
  rig.onRun = () => 1;
  await rig.start(resource('a', { checkCmd: 'check', wait: { minMs: 100, maxMs: 400 } }));
  const waited = rig.wait(await rig.put({ '/shared': '2' }), 1_000);
  await rig.put({ '/own': null });
  await rig.advance(500);
  expect((await waited).errors).toEqual([expect.stringContaining('/own')]);
});

test('a wait fails if a paused file misses the revision, although its item is deleted meanwhile', async () => {
  const rig = new Rig({ source: sourceOf({ '/shared': '1', '/sites/a': '1' }) });
  await rig
    .template('site', '$/shared')
    .template('slow', '$/shared')
    .start(sites(), resource('slow', { wait: { minMs: 100, maxMs: 400 } }));
  await rig.renderer.controls.pause('/out/a.conf', 0);
  const waited = rig.wait(await rig.put({ '/shared': '2' }), 1_000);
  await rig.put({ '/sites/a': null });
  await rig.advance(500);
  expect((await waited).errors).toEqual([expect.stringContaining('/out/a.conf')]);
});

describe('the file of a deleted item', () => {
  const withSites = (declared: Resource): Promise<Rig> =>
    new Rig({ source: sourceOf({ '/sites/a': '1', '/sites/b': '1' }) })
      .template('site', '#ITEM')
      .start(declared);

  test('holds up no hook if it is left in place because of an edit', async () => {
    const rig = await withSites(sites());
    rig.files.put('/out/a.conf', 'by hand');
    const to = await rig.put({ '/sites/a': null });
    const verdict = await rig.renderer.forHooks.verdict(['/sites/a'], { from: to, to });
    expect([rig.out('a.conf'), verdict.is]).toEqual(['by hand', 'applied']);
  });

  test("isn't restored after a power loss, when the item returns with a value that fails the check", async () => {
    const declared = sites({ checkCmd: 'check', verifyCmd: 'verify' });
    const rig = await withSites(declared);
    // The copy of the file exists during the commands, and the kernel may write its name to the disk at any time.
    rig.onRun = () => rig.files.syncDirectory('/state/previous').then(() => 0);
    await rig.put({ '/sites/a': null });
    await rig.renderer.shutdown();
    rig.source.put({ '/sites/a': 'bad' });
    const files = rig.files.reboot((directory) => directory !== '/state/previous');
    const next = new Rig({ source: rig.source, files });
    next.onRun = (command) => (command === 'check' ? 1 : 0);
    await next.start(declared);
    expect(files.paths('/out')).toEqual(['/out/b.conf']);
  });

  test("isn't restored from a copy that couldn't be removed, when the item returns", async () => {
    const declared = sites({ checkCmd: 'check', verifyCmd: 'verify' });
    const rig = await withSites(declared);
    rig.files.fail = (step, path) =>
      step === 'remove' && path.startsWith('/state/previous/') ? systemError('EIO', path) : undefined;
    await rig.put({ '/sites/a': null });
    await rig.renderer.shutdown();
    rig.files.fail = () => undefined;
    expect(rig.files.paths('/state/previous')).toHaveLength(1);
    rig.source.put({ '/sites/a': 'bad' });
    const next = new Rig({ source: rig.source, files: rig.files });
    next.onRun = (command) => (command === 'check' ? 1 : 0);
    await next.start(declared);
    expect([rig.files.paths('/out'), rig.files.paths('/state/previous')]).toEqual([['/out/b.conf'], []]);
  });

  test('gets no check_cmd if it is retried after its removal', async () => {
    const rig = await withSites(sites({ service: SPEC, reloadCmd: undefined, checkCmd: 'check' }));
    // The file stays managed for as long as the service ignores its removal.
    rig.service.status = 'needs a restart';
    await rig.put({ '/sites/a': null });
    rig.service.status = 'runs';
    rig.onRun = () => 1;
    rig.renderer.controls.retry('/out/a.conf');
    await rig.renderer.idle();
    expect(Object.keys(rig.service.running ?? {})).toEqual(['b.conf']);
  });
});
