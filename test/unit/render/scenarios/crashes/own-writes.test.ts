import { describe, expect, test, vi } from 'vitest';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { pair, started } from '../support/service-pair.ts';

describe("a file that confetd has written, but not recorded, isn't taken for an edit", () => {
  test('after a one-shot was killed at any step', async () => {
    const settings = {
      templates: '/c/templates',
      stateDirectory: '/state',
      signal: new AbortController().signal,
    };
    for (let steps = 0, isKilled = true; isKilled; steps++) {
      const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
      const { source, files, deps } = rig;
      const once = () => renderOnce([resource('x')], source, deps, settings);
      await once();
      source.put({ '/a': '2' });
      files.crashAt = files.steps + steps;
      isKilled = await Promise.race([once().then(() => false), files.crashed.then(() => true)]);

      source.put({ '/a': '3' });
      const daemon = await new Rig({ source, files: files.reboot('all') }).start(resource('x'));
      source.confirm();
      await daemon.renderer.idle();
      expect([steps, daemon.out('x'), daemon.status('x').lastError]).toEqual([steps, '3', '']);
    }
  });

  test('by the waits that end when a shutdown interrupts its reload', async () => {
    const rig = await started();
    const reloading = Promise.withResolvers<void>();
    rig.service.during = (signal) => {
      reloading.resolve();
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
    };
    const earlier = rig.source.revision;
    const revision = rig.source.put({ '/a': '2' });
    await reloading.promise;
    const ownWait = rig.wait(revision, 60_000);
    const stopped = rig.renderer.shutdown(0);
    rig.clock.advance(0);
    await stopped;

    expect(rig.out('x')).toBe('2');
    expect(await ownWait).toMatchObject({ timedOut: true, errors: [] });
    expect((await rig.wait(earlier, 1, { includesEarlier: true })).errors).toEqual([]);
  });

  test('while a slow disk delays the recovery of its journal', async () => {
    const rig = await started();
    const reloading = Promise.withResolvers<void>();
    rig.service.during = () => {
      reloading.resolve();
      return new Promise(() => {});
    };
    const { source } = rig;
    source.put({ '/a': '2', '/b': '2' });
    await reloading.promise;

    const next = new Rig({ source, files: rig.files.reboot('all') });
    const recovering = Promise.withResolvers<void>();
    const list = next.files.list.bind(next.files);
    vi.spyOn(next.files, 'list').mockImplementation((directory) => {
      if (directory !== '/out') return list(directory);
      recovering.resolve();
      return new Promise(() => {});
    });
    vi.spyOn(next.renderer, 'idle').mockReturnValue(recovering.promise);
    await next
      .template('x', '$/a')
      .template('y', '$/b')
      .start(...pair());
    await next.renderer.look('all');
    expect([next.out('x'), next.status('x').state, next.status('x').warning]).toEqual(['2', 'pending', '']);
  });
});
