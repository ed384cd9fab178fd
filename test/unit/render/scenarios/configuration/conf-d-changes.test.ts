import { describe, expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

describe('configurations', () => {
  test('keeps the last version of a template that was truncated, but accepts one that was always empty', async () => {
    const source = sourceOf({ '/a': '1' });
    const rig = await new Rig({ source })
      .template('x', '$/a')
      .template('y', '')
      .start(resource('x'), resource('y'));
    expect([rig.out('x'), rig.out('y')]).toEqual(['1', '']);
    rig.template('x', '');
    await rig.configure(resource('x'), resource('y'));
    await rig.put({ '/a': '2' });
    expect(rig.status('x').lastError).toMatch(/^\/c\/templates\/x.hbs: .*empty/);
    expect(rig.out('x')).toBe('2');
    rig.template('x', 'new $/a');
    await rig.configure(resource('x'), resource('y'));
    await rig.renderer.idle();
    expect(rig.renderer.status().configErrorCount).toBe(0);
    expect(rig.out('x')).toBe('new 2');
  });

  test('keeps the last good version of a template in use, and says what is wrong with the new one', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    rig.template('x', 'BROKEN');
    await rig.configure(resource('x'));
    expect(rig.status('x').lastError).toContain('/c/templates/x.hbs:1:1: broken');
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
    rig.template('x', 'new $/a');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('new 2');
    expect(rig.renderer.status().configErrorCount).toBe(0);
  });

  test('still knows of a due reload after conf.d was empty, even without a state directory', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), stateDirectory: undefined }).template('x', '$/a');
    const x = resource('x', { reloadCmd: 'reload' });
    rig.onRun = () => 1;
    await rig.start(x);
    await rig.renderer.setConfiguration({ resources: [], hooks: [], problems: [], isEmpty: true });
    await rig.advance(120_000);
    expect(rig.commands).toEqual(['reload']);
    await rig.configure(x);
    await rig.renderer.idle();
    expect(rig.commands).toEqual(['reload', 'reload']);
  });

  test("doesn't let a hook overtake the files that return to an empty conf.d", async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    await rig.renderer.setConfiguration({ resources: [], hooks: [], problems: [], isEmpty: true });
    const revision = await rig.put({ '/a': '2' });
    const verdict = () => rig.renderer.forHooks.verdict(['/a'], { from: revision, to: revision });
    const loaded = rig.configure(resource('x'));
    expect(await verdict()).toEqual({ is: 'pending' });
    await loaded;
    expect([(await verdict()).is, rig.out('x')]).toEqual(['applied', '2']);
  });

  test('compiles and renders only what changed', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(resource('x'), resource('y'));
    const before = rig.engine.compiled;
    rig.template('y', 'y $/a');
    await rig.configure(resource('x'), resource('y'));
    await rig.renderer.idle();
    expect(rig.engine.compiled).toBe(before + 1);
    expect(rig.status('x').renders).toBe(1);
    expect(rig.out('y')).toBe('y 1');
  });

  test('does not call a file up to date while its new template or resource is being checked', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x', { checkCmd: 'check' }));
    let end = (_exitCode: number): void => {};
    const checking = new Promise<void>((began) => {
      rig.onRun = () => {
        began();
        return new Promise((resolve) => {
          end = resolve;
        });
      };
    });
    rig.template('x', 'new $/a');
    await rig.configure(resource('x', { checkCmd: 'check' }));
    await checking;
    expect(rig.status('x').state).toBe('pending');
    end(1);
    await rig.renderer.idle();
    expect(rig.status('x').state).toBe('failed');
  });

  test('leaves the file of a removed resource and says so; a renamed one keeps its state', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(resource('x'), resource('y', { reloadCmd: 'reload' }));
    await rig.configure(
      resource('z', { dest: '/out/y', srcPath: '/c/templates/y.hbs', reloadCmd: 'reload' }),
    );
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    expect(rig.events).toContainEqual({ type: 'removed', resource: 'x', dest: '/out/x' });
    expect(rig.commands).toEqual(['reload']);
    expect(rig.status('z')).toMatchObject({ state: 'up_to_date', swaps: 1 });
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('1');
    expect(rig.out('y')).toBe('2');
  });

  test('follows new subtrees, and goes on with the old ones until they are there', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    await rig.start(resource('x', { subtrees: ['/a'] }));
    await rig.configure(resource('x', { subtrees: ['/a'] }), resource('y', { subtrees: ['/b'] }));
    await rig.renderer.idle();
    expect(rig.source.followed).toEqual([['/a'], ['/a', '/b']]);
    expect(rig.out('y')).toBeUndefined();
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('y')).toBe('1');
    await rig.put({ '/b': '2' });
    expect(rig.out('y')).toBe('2');
  });

  test('refuses a destination whose state is of a newer version, and reloads where a state is damaged', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(resource('x'), resource('y', { reloadCmd: 'reload' }));
    const files = rig.files.reboot('all');
    for (const path of files.paths('/state')) {
      const text = files.text(path) ?? '';
      files.put(
        path,
        text.includes('/out/x"') ? text.replace('"version":5', '"version":6') : text.slice(0, 20),
      );
    }
    const again = new Rig({ source: rig.source, files });
    await again.start(resource('x'), resource('y', { reloadCmd: 'reload' }));
    expect(again.status('x').lastError).toContain('was written by a newer confetd (format 6');
    expect(again.commands).toEqual(['reload']);
  });
});
