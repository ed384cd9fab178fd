import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { RenderOptions } from '../../../../../src/render/model/options.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { reloadFailed } from '../../../../support/reasons.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

function once(
  rig: Rig,
  resources: Parameters<typeof renderOnce>[0],
  options: Partial<RenderOptions> = {},
  stateDirectory?: string,
) {
  return renderOnce(resources, rig.source, rig.deps, {
    templates: '/c/templates',
    stateDirectory,
    options,
    signal: new AbortController().signal,
  });
}

const saved = ({ files }: Rig): unknown => files.stateOfFiles().map((path) => [path, files.text(path)]);

describe('a one-shot run', () => {
  test('goes on after errors, and says what failed', async () => {
    const rig = new Rig().template('x', '$/a').template('y', '$/gone').template('z', 'BROKEN');
    rig.source.keys.set('/a', '1');
    rig.source.revision = 4;
    rig.onRun = (command) => (command === 'bad reload' ? 2 : 0);
    rig.template('w', '$/a');
    const result = await once(rig, [
      resource('y'),
      resource('z'),
      resource('w', { reloadCmd: 'bad reload' }),
      resource('x', { reloadCmd: 'reload' }),
    ]);
    expect(result).toMatchObject({ ok: false, revision: 4 });
    expect(result.files.map(({ dest, state, error }) => [dest, state, error])).toEqual([
      ['/out/y', 'Failed', '/c/templates/y.hbs:1:1: key does not exist: /gone'],
      ['/out/z', 'Failed', '/c/templates/z.hbs:1:1: broken'],
      ['/out/w', 'Failed', reloadFailed(2)],
      ['/out/x', 'UpToDate', ''],
    ]);
    expect(rig.out('x')).toBe('1');
  });

  test.each([
    ['succeed', undefined],
    ['fail to check', 'check'],
    ['fail to verify', 'verify'],
    ['fail to reload', 'reload'],
  ])('leaves no timer behind when its commands %s', async (_name, failing) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/gone');
    rig.onRun = (command) => (command === failing ? 1 : 0);
    const commands = { checkCmd: 'check', verifyCmd: 'verify', reloadCmd: 'reload' };
    await once(rig, [resource('x', commands), resource('y')], {}, '/state');
    expect(rig.commands).toContain(failing ?? 'reload');
    expect(rig.clock.timers).toBe(0);
  });

  test("doesn't reload a [[group]] whose interrupted change it can undo only in part", async () => {
    const grouped = { groupName: 'g', verifyCmd: 'verify', reloadCmd: 'reload' };
    const declared = [resource('x', grouped), resource('y', grouped)];
    const first = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await once(first, declared);
    first.source.put({ '/a': '2' });
    first.onRun = () => {
      first.files.crashAt = 0;
      return 0;
    };
    void once(first, declared);
    await first.files.crashed;

    const rig = new Rig({ source: first.source, files: first.files.reboot('all') });
    rig.files.fail = (step, path) =>
      step === 'read' && path === '/out/y' ? systemError('EIO', path) : undefined;
    expect((await once(rig, declared)).ok).toBe(false);
    expect([rig.out('x'), rig.out('y'), rig.commands]).toEqual(['1', '2', []]);
  });

  test('does nothing the second time', async () => {
    const rig = new Rig().template('x', '$/a');
    rig.source.keys.set('/a', '1');
    const resources = [resource('x', { checkCmd: 'check', reloadCmd: 'reload' })];
    expect(await once(rig, resources)).toMatchObject({ ok: true, files: [{ written: true }] });
    expect(await once(rig, resources)).toMatchObject({ ok: true, files: [{ written: false }] });
    expect(rig.commands).toHaveLength(2);
  });

  test('forgets a file that is gone with its item', async () => {
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
    const site = resource('s', { dest: '/out/{{name}}', forEach, minEntries: 0 });
    const rig = await new Rig({ source: sourceOf({ '/s/x': '1' }) }).template('s', '#NAME').start(site);
    await rig.renderer.shutdown();
    rig.source.keys.delete('/s/x');
    await rig.files.remove('/out/x');
    expect(saved(rig)).toHaveLength(1);
    await once(rig, [site], {}, '/state');
    expect(saved(rig)).toEqual([]);
  });

  test('runs no command with sync-only, and keeps a staged file whose check has failed where asked to', async () => {
    const rig = new Rig().template('x', '$/a');
    rig.source.keys.set('/a', '1');
    rig.onRun = () => 1;
    const resources = [resource('x', { checkCmd: 'check', verifyCmd: 'verify', reloadCmd: 'reload' })];
    await once(rig, resources, { keepStage: true });
    expect(rig.commands).toEqual(['check']);
    const [stage, ...others] = rig.files.paths('/out');
    expect([rig.files.text(stage ?? ''), others]).toEqual(['1', []]);
    expect(rig.log).toContain(`Keeping staged file: ${stage}`);
    await once(rig, resources, { syncOnly: true });
    expect(rig.commands).toEqual(['check']);
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
  });
});

describe('the order of a one-shot run', () => {
  /** The check of `main` fails unless `up` is in place. Returns the commands, each with the files that it has found. */
  async function run(...resources: readonly Resource[]) {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    const names = resources.map(({ name }) => name);
    for (const name of names) rig.template(name, '$/a');
    const seen: string[] = [];
    let running = 0;
    rig.onRun = async (command) => {
      expect(++running, 'commands that run at once').toBe(1);
      await rig.clock.yield();
      running--;
      seen.push(`${command}: ${names.filter((name) => rig.out(name) !== undefined).join(' ')}`);
      return command === 'check' && rig.out('up') === undefined ? 1 : 0;
    };
    return { ok: (await once(rig, resources)).ok, seen };
  }
  const up = resource('up', { reloadCmd: 'reload' });
  const main = resource('main', { checkCmd: 'check', reloadCmd: 'reload' });

  test('lets a check see the earlier files, and runs a shared reload once', async () => {
    expect(await run(up, main)).toEqual({ ok: true, seen: ['check: up', 'reload: up main'] });
  });

  test('repeats a check that has lacked a later file, before the reload', async () => {
    expect(await run(main, up)).toEqual({ ok: true, seen: ['check: ', 'check: up', 'reload: main up'] });
  });

  test('repeats it for a file of another group too', async () => {
    expect(await run(main, resource('up'))).toEqual({
      ok: true,
      seen: ['check: ', 'check: up', 'reload: main up'],
    });
  });

  test('gives up a check once no other file has been written since', async () => {
    expect(await run(main, resource('other'))).toEqual({ ok: false, seen: ['check: ', 'check: other'] });
  });

  test('ends the commands of one resource before it touches the next', async () => {
    const [first, last] = ['first', 'last'].map((name) => resource(name, { reloadCmd: name })) as [
      Resource,
      Resource,
    ];
    expect(await run(first, up, resource('plain'), last, main)).toEqual({
      ok: true,
      seen: [
        'first: first',
        'last: first up plain last',
        'check: first up plain last',
        'reload: first up plain last main',
      ],
    });
  });

  test('keeps the position of a check among files that share its reload', async () => {
    const [before, after] = [
      resource('before', { reloadCmd: 'reload' }),
      resource('after', { reloadCmd: 'reload' }),
    ];
    expect(await run(before, up, main, after)).toEqual({
      ok: true,
      seen: ['check: before up', 'reload: before up main after'],
    });
  });

  test('writes files that only share a reload as one batch, and goes on if one of them fails', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    const names = ['a', 'b', 'c', 'd'];
    for (const name of names) rig.template(name, '$/a');
    const steps: string[] = [];
    rig.files.fail = (step, path) => {
      if (path.startsWith('/out/')) steps.push(step);
      return step === 'rename' && path === '/out/b' ? systemError('EIO', path) : undefined;
    };
    const { files } = await once(
      rig,
      names.map((name) => resource(name, { reloadCmd: 'reload' })),
    );
    expect(steps.slice(0, steps.indexOf('rename')).filter((step) => step === 'sync')).toHaveLength(4);
    expect(files.map(({ state }) => state)).toEqual(['UpToDate', 'Failed', 'UpToDate', 'UpToDate']);
    expect(rig.commands).toEqual(['reload']);
  });

  test('keeps files together that are verified together', async () => {
    const [a, b] = ['a', 'b'].map((name) => resource(name, { verifyCmd: 'verify', reloadCmd: 'reload' })) as [
      Resource,
      Resource,
    ];
    expect(await run(a, resource('own', { reloadCmd: 'own' }), b)).toEqual({
      ok: true,
      seen: ['own: own', 'verify: a own b', 'reload: a own b'],
    });
  });

  test('fails all files of a shared reload that fails', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('up', '$/a').template('main', '$/a');
    rig.onRun = (command) => (command === 'reload' ? 1 : 0);
    const { files } = await once(rig, [up, main]);
    expect(files.map(({ error }) => error)).toEqual([reloadFailed(1), reloadFailed(1)]);
    expect(rig.commands).toEqual(['check', 'reload']);
  });
});
