import { describe, expect, test } from 'vitest';
import { UNKNOWN_DEST } from '../../../../support/messages.ts';
import type { MemoryFiles } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

describe('guards', () => {
  test('never goes back to an older revision, and goes on when the source has caught up', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': 'new' }, 12) })
      .template('x', '$/a')
      .start(resource('x'));
    const again = new Rig({ source: sourceOf({ '/a': 'old' }, 5), files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('new');
    expect(again.status('x').state).toBe('blocked');
    expect(again.status('x').lastError).toContain(
      'source is behind: the file was rendered from revision 12, this is 5',
    );
    for (let revision = 6; revision < 12; revision++) await again.put({ '/other': 'x' });
    expect(again.out('x')).toBe('new');
    await again.put({ '/other': 'x' });
    expect(again.out('x')).toBe('old');
  });

  test('stays blocked when the store has lost the revision of the file, until that is accepted', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': 'new' }, 12) })
      .template('x', '$/a')
      .start(resource('x'));
    const restored = new Rig({ source: sourceOf({ '/a': 'old' }, 5), files: rig.files.reboot('all') });
    await restored.start(resource('x'));
    restored.source.confirm();
    await restored.renderer.idle();
    const reason = expect.stringMatching(/restored or has lost data/);
    expect(restored.status('x').commands).toContain('confetctl accept --all');
    expect(restored.status('x')).toMatchObject({ state: 'blocked', lastError: reason });
    // Services go on registering, and the revision passes that of the file.
    while (restored.source.revision < 15) await restored.put({ '/a': `old ${restored.source.revision}` });
    expect(restored.out('x')).toBe('new');
    await restored.renderer.shutdown();

    const again = new Rig({ source: sourceOf({ '/a': 'old' }, 20), files: restored.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('new');
    expect(again.status('x')).toMatchObject({ state: 'blocked', lastError: reason });
    expect(await again.renderer.controls.accept(undefined)).toEqual(['/out/x']);
    await again.renderer.idle();
    expect(again.out('x')).toBe('old');
    await again.put({ '/a': 'newest' });
    expect(again.out('x')).toBe('newest');
  });

  describe('after an old copy of the whole data directory was put back', () => {
    /** The keys and the state are those of revision 5, the file is newer. */
    async function startOldCopy(): Promise<Rig> {
      const source = sourceOf({ '/a': 'old' }, 5);
      const rig = await new Rig({ source }).template('x', '$/a').start(resource('x'));
      await rig.renderer.shutdown();
      rig.files.put('/out/x', 'new');
      return new Rig({ source, files: rig.files }).start(resource('x'));
    }

    test('keeps the file until its keys change after the member has caught up with its cluster', async () => {
      const rig = await startOldCopy();
      expect(rig.out('x')).toBe('new');
      expect(rig.status('x')).toMatchObject({
        state: 'blocked',
        lastError: expect.stringContaining('old copy'),
      });
      await rig.put({ '/a': 'not the newest either' });
      expect(rig.out('x')).toBe('new');
      rig.source.confirm();
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('new');
      await rig.put({ '/a': 'newest' });
      expect(rig.out('x')).toBe('newest');
    });

    test('a wait goes on until the member has caught up, which decides about the file', async () => {
      const rig = await startOldCopy();
      let isAnswered = false;
      const answer = rig.renderer.wait(5, 10_000, { includesEarlier: true }).finally(() => {
        isAnswered = true;
      });
      await rig.advance(100);
      await rig.advance(100);
      expect(isAnswered).toBe(false);
      rig.source.confirm();
      expect(await answer).toMatchObject({ timedOut: false, problems: [{ reason: { code: 'Modified' } }] });
    });

    test('a wait that times out without a leader says why the file is kept', async () => {
      const rig = await startOldCopy();
      const answer = rig.renderer.wait(5, 1_000, { includesEarlier: true });
      await rig.advance(100);
      await rig.advance(1_000);
      expect(await answer).toMatchObject({
        timedOut: true,
        problems: [{ reason: { code: 'SourceBehind' } }],
      });
    });

    /** A single member is always up to date with itself. */
    async function restartAlone(change: (files: MemoryFiles) => void): Promise<Rig> {
      const source = sourceOf({ '/a': 'old' }, 5);
      const rig = await new Rig({ source }).template('x', '$/a').start(resource('x'));
      await rig.renderer.shutdown();
      change(rig.files);
      const again = await new Rig({ source, files: rig.files }).start(resource('x'));
      source.confirm();
      await again.renderer.idle();
      return again;
    }

    test('takes the file for an edit on a single host, whenever its record was last touched', async () => {
      const rig = await restartAlone((files) => {
        files.put('/out/x', 'new', 0o644, files.wallMs() + 1_000);
        // As by chown -R.
        for (const path of files.paths('/state'))
          files.put(path, files.text(path) ?? '', 0o600, files.wallMs() + 2_000);
      });
      expect([rig.out('x'), rig.status('x').state]).toEqual(['new', 'blocked']);
      await rig.put({ '/a': 'next' });
      expect(rig.files.text('/state/backup/out/x.edit.1')).toBe('new');
      expect(rig.out('x')).toBe('next');
    });

    test('does not take a record for a copy if the file was edited while the record was being written', async () => {
      const rig = await restartAlone((files) => {
        files.put('/out/x', 'by hand', 0o644, files.wallMs() + 10);
        for (const path of files.paths('/state'))
          files.put(path, files.text(path) ?? '', 0o600, files.wallMs() + 20);
      });
      expect(rig.status('x').lastError).toContain('edited by hand');
    });

    test('takes a file for an edit even if it is older than the last version', async () => {
      const rig = await restartAlone((files) =>
        files.put('/out/x', 'prepared', 0o644, files.wallMs() - 1_000),
      );
      expect([rig.out('x'), rig.status('x').state]).toEqual(['prepared', 'blocked']);
    });

    test('replaces the file when that is accepted', async () => {
      const rig = await startOldCopy();
      expect(await rig.renderer.controls.accept('/out/x')).toEqual(['/out/x']);
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('old');
    });
  });

  test('goes to another cluster from a store that was never written to', async () => {
    const rig = await new Rig({ source: sourceOf({}) }).template('x', 'no keys').start(resource('x'));
    const other = sourceOf({ '/a': '2' }, 50);
    other.origin = 'c2';
    const again = new Rig({ source: other, files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.status('x').state).toBe('up_to_date');
  });

  test('never goes to another cluster, until that is accepted', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    const other = sourceOf({ '/a': '2' }, 50);
    other.origin = 'c2';
    const again = new Rig({ source: other, files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('1');
    expect(again.status('x').lastError).toContain('the keys of another cluster, c1, and this one is c2');
    await expect(again.renderer.controls.accept('/out/y')).rejects.toThrow(`${UNKNOWN_DEST} /out/y`);
    await expect(again.renderer.controls.accept('/out/x')).rejects.toThrow('confetctl accept --all');
    await again.renderer.controls.accept(undefined);
    await again.renderer.idle();
    expect(again.out('x')).toBe('2');
    expect(again.status('x').state).toBe('up_to_date');
  });

  test('lets the revisions of files and the environment begin anew with each process', async () => {
    const source = sourceOf({ '/a': '1' }, 7);
    source.origin = 'file:/k.yaml';
    const rig = await new Rig({ source }).template('x', '$/a').start(resource('x'));
    const restarted = sourceOf({ '/a': '2' }, 1);
    restarted.origin = 'file:/k.yaml';
    const again = new Rig({ source: restarted, files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('2');
  });

  test('does not empty a file below min_entries', async () => {
    const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/s/b': '2' }) }).template('x', '*/s/*');
    await rig.start(resource('x', { minEntries: 2, subtrees: ['/s'] }));
    await rig.put({ '/s/a': null });
    expect(rig.out('x')).toBe('1,2');
    expect(rig.status('x')).toMatchObject({ state: 'blocked' });
    expect(rig.status('x').lastError).toContain('min_entries is 2, but found 1 under /s');
    await rig.put({ '/s/c': '3' });
    expect(rig.out('x')).toBe('2,3');
  });

  test("doesn't count keys for min_entries that the template doesn't read", async () => {
    const rig = new Rig({ source: sourceOf({ '/s/a': '1' }) }).template('x', '*/s/*');
    await rig.start(resource('x', { minEntries: 1, subtrees: ['/s'] }));
    await rig.put({ '/s/a': null, '/s/pod/b': '2' });
    expect([rig.out('x'), rig.status('x').state]).toEqual(['1', 'blocked']);
    await rig.put({ '/s/b': '2' });
    expect(rig.out('x')).toBe('2');
  });

  test('counts each key once for min_entries if keys selects by text, as with the file, env and consul backends', async () => {
    const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/s-b': '2' }) }).template('x', '*/s/* */s-*');
    await rig.start(resource('x', { minEntries: 3, subtrees: ['/s//', '/s-b//'] }));
    expect(rig.status('x').lastError).toContain('min_entries is 3, but found 2');
    await rig.put({ '/s/c': '3' });
    expect(rig.out('x')).toBe('1,3 2');
  });

  test('puts a hand-edited file back, reloads, and counts it', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 10_000 }).template('x', '$/a');
    await rig.start(resource('x', { reloadCmd: 'reload' }));
    rig.files.put('/out/x', 'by hand');
    await rig.advance(11_000);
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x')).toMatchObject({ drifts: 1, swaps: 2 });
    expect(rig.commands).toEqual(['reload', 'reload']);
    expect(rig.events.filter(({ type }) => type === 'written').at(-1)).toMatchObject({ drift: true });
    await rig.advance(11_000);
    expect(rig.status('x')).toMatchObject({ drifts: 1, swaps: 2 });
  });

  test('reports an overwritten edit to the change that has overwritten it, and to no other wait', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x'));
    rig.files.put('/out/x', 'by hand');
    const revision = await rig.put({ '/a': '2' });
    const overwritten = expect.stringContaining('had been edited by hand');
    expect((await rig.wait(revision, 1_000)).warnings).toEqual([overwritten]);
    expect((await rig.wait(revision, 1_000, { includesEarlier: true })).warnings).toEqual([]);
    expect((await rig.wait(await rig.put({ '/a': '2' }), 1_000)).warnings).toEqual([]);
    expect(rig.status('x').warning).toEqual(overwritten);
  });

  test('warns of a file that something else keeps changing, until it stops', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 600_000 }).template('x', '$/a');
    await rig.start(resource('x'));
    const edit = async (): Promise<string> => {
      rig.files.put('/out/x', 'by another program');
      await rig.advance(700_000);
      expect(rig.out('x')).toBe('1');
      return rig.status('x').warning;
    };
    const kept =
      '/out/x had been edited by hand, and was overwritten: the edit is kept as /state/backup/out/x.edit.1';
    expect(await edit()).toBe(kept);
    expect(await edit()).toBe(kept);
    expect(await edit()).toMatch(/something else keeps changing \/out\/x/);
    await edit();
    expect(rig.events.filter(({ type }) => type === 'warning')).toHaveLength(2);
    await rig.advance(3_600_000);
    expect(rig.status('x').warning).toBe(kept);
    await rig.put({ '/a': '2' });
    expect(rig.status('x').warning).toBe('');
  });

  test.each([
    ['edited by hand', async (rig: Rig) => rig.files.put('/out/x', 'by hand')],
    ['removed by hand', (rig: Rig) => rig.files.remove('/out/x')],
  ])(
    'does not call a file up to date that was %s since, and only a resync repairs it',
    async (what, change) => {
      const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
      await rig.start(resource('x', { reloadCmd: 'reload' }));
      await rig.renderer.look('cheap');
      expect(rig.status('x')).toMatchObject({ state: 'up_to_date', drifts: 0, renders: 1 });

      await change(rig);
      await rig.renderer.look('cheap');
      expect(rig.status('x')).toMatchObject({
        state: 'blocked',
        lastError: expect.stringContaining(what),
      });
      await rig.advance(60_000);
      expect(rig.out('x')).not.toBe('1');
      await rig.renderer.resync();
      expect(rig.out('x')).toBe('1');
      expect(rig.status('x')).toMatchObject({ state: 'up_to_date', drifts: 1 });
      expect(rig.commands).toEqual(['reload', 'reload']);
      await rig.renderer.look('cheap');
      expect(rig.status('x').state).toBe('up_to_date');
    },
  );

  test('only reports a hand-edited file where the resource says so, once, and still follows changes', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 10_000 }).template('x', '$/a');
    await rig.start(resource('x', { onDrift: 'report' }));
    rig.files.put('/out/x', 'by hand');
    await rig.advance(11_000);
    await rig.advance(11_000);
    expect(rig.out('x')).toBe('by hand');
    expect(rig.status('x')).toMatchObject({
      state: 'blocked',
      drifts: 1,
      commands: ['confetctl accept /out/x'],
    });
    await rig.renderer.controls.accept('/out/x');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    rig.files.put('/out/x', 'by hand');
    await rig.advance(11_000);
    expect(rig.status('x').state).toBe('blocked');
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
  });

  test('reports such an edit, and that it was undone, within seconds', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 600_000 }).template('x', '$/a');
    await rig.start(resource('x', { onDrift: 'report' }));
    for (const [text, state, diff] of [
      ['by hand', 'blocked', '-by hand\n'],
      ['1', 'up_to_date', '--- /dev/null\n'],
    ] as const) {
      rig.files.put('/out/x', text);
      await rig.advance(5_000);
      await expect.poll(() => rig.status('x').state).toBe(state);
      expect((await rig.renderer.why('/out/x', '', 1)).diff).toContain(diff);
    }
  });
});
