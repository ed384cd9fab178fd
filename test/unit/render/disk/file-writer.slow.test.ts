import { describe, expect, test, vi } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../src/render/once.ts';
import { MemoryFiles, type Survivors, systemError } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const SETTINGS = { verifyCmd: 'verify', reloadCmd: 'reload' };

describe('the copy of the previous file', () => {
  test.each<[string, string | undefined, Partial<Resource>, string]>([
    ['the state directory', '/state', {}, '/state/previous'],
    ['stage_dir', '/state', { stageDir: '/stage' }, '/stage'],
    ['the same place with in_place', '/state', { inPlace: true }, '/state/previous'],
  ])('is in %s, and restores the file on a full disk', async (_where, stateDirectory, more, directory) => {
    const files = new MemoryFiles(['/c/templates', '/out', '/stage']);
    files.mounts.add('/mount');
    const rig = new Rig({ files, stateDirectory, source: sourceOf({ '/a': 'old' }) }).template('x', '$/a');
    await rig.start(resource('x', { ...SETTINGS, ...more, mode: 0o640 }));
    const hidden = (): string[] =>
      ['/out', '/stage', '/state/previous']
        .flatMap((one) => files.paths(one))
        .filter((path) => path !== '/out/x');
    let copies: unknown[] = [];
    rig.onRun = () => {
      if (rig.out('x') !== 'bad') return 0;
      copies = hidden().map((path) => [path.split('/.')[0], files.text(path), files.mode(path)]);
      // Overwriting needs the space that the copy has.
      files.fail = (step, path) =>
        step === 'create' || (step === 'overwrite' && hidden().length > 0)
          ? systemError('ENOSPC', path)
          : undefined;
      return 1;
    };
    await rig.put({ '/a': 'bad' });
    expect(copies).toEqual([[directory, 'old', 0o640]]);
    expect([rig.out('x'), files.mode('/out/x'), hidden()]).toEqual(['old', 0o640, []]);
  });

  describe.each<[string, string | undefined, Partial<Resource>]>([
    ['if the state is on another mount', '/mount', {}],
    ['without a state directory', undefined, {}],
    ['with in_place', undefined, { inPlace: true }],
    ['with a stage_dir that is the same directory', '/state', { stageDir: '/out' }],
  ])('is next to dest %s, and', (_when, stateDirectory, more) => {
    async function start(keys: Record<string, string>) {
      const files = new MemoryFiles(['/c/templates', '/out']);
      files.mounts.add('/mount');
      const rig = new Rig({ files, stateDirectory, source: sourceOf(keys) }).template('x', '$/a');
      const hidden = (): string[] => files.paths('/out').filter((path) => path !== '/out/x');
      const seen: string[] = [];
      rig.onRun = () => {
        seen.push(...hidden().map((path) => files.text(path) ?? ''));
        return rig.out('x') === 'bad' ? 1 : 0;
      };
      await rig.start(resource('x', { ...SETTINGS, ...more, mode: 0o640 }));
      return { rig, files, hidden, seen };
    }

    test('is nothing but comments for a service that loads hidden files', async () => {
      const { rig, hidden, seen } = await start({ '/a': 'first\rline\n'.repeat(100) });
      await rig.put({ '/a': 'new' });
      await rig.put({ '/a': 'bad' });
      expect([rig.out('x'), hidden(), seen.length > 2]).toEqual(['new', [], true]);
      for (const text of seen) expect(text).toMatch(/^(#[ -~]{1,200}\n)+$/);
    });

    // Without a journal, the copy can't give up its blocks: see below.
    test.each([
      ['overwrites its blocks', false] as const,
      ...(stateDirectory === undefined ? [] : [['copies on write', true] as const]),
    ])('restores the file on a full disk that %s', async (_how, isCopyOnWrite) => {
      const { rig, files, hidden } = await start({ '/a': 'old' });
      rig.onRun = () => {
        if (rig.out('x') !== 'bad') return 0;
        const [copy = ''] = hidden();
        const needsSpace = (step: string, path: string): boolean =>
          step === 'create' || (step === 'overwrite' && (isCopyOnWrite || path !== copy));
        // Another process takes the free space, unless that is the only way.
        const hasSpace = (): boolean => (isCopyOnWrite || more.inPlace === true) && !hidden().includes(copy);
        files.fail = (step, path) =>
          path.startsWith('/out/') && needsSpace(step, path) && !hasSpace()
            ? systemError('ENOSPC', path)
            : undefined;
        return 1;
      };
      await rig.put({ '/a': 'bad' });
      expect([rig.out('x'), files.mode('/out/x'), hidden()]).toEqual(['old', 0o640, []]);
    });
  });

  test('gives its ACL to the restored file, if the rejected one has lost it', async () => {
    const rig = new Rig({ stateDirectory: undefined, source: sourceOf({ '/a': 'old' }) }).template(
      'x',
      '$/a',
    );
    await rig.start(resource('x', SETTINGS));
    rig.files.setAcl('/out/x', 'user:nginx:r');
    rig.onRun = () => {
      if (rig.out('x') !== 'bad') return 0;
      rig.files.put('/out/x', 'bad');
      return 1;
    };
    await rig.put({ '/a': 'bad' });
    expect([rig.out('x'), rig.files.acl('/out/x')]).toEqual(['old', 'user:nginx:r']);
  });

  test('must be written before the swap', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'old' }) }).template('x', '$/a');
    await rig.start(resource('x', SETTINGS));
    rig.files.fail = (step, path) =>
      step === 'write' && path.startsWith('/state/previous/') ? systemError('ENOSPC', path) : undefined;
    await rig.put({ '/a': 'new' });
    expect([rig.status('x').state, [...(rig.files.seen.get('/out/x') ?? [])]]).toEqual(['failed', ['old']]);
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
  });
});

describe('a service that loads hidden files', () => {
  /** Adds the hidden files that aren't comments to `found` whenever the service reads the directory. */
  function rigOf(files: MemoryFiles, value: string, found: string[]): Rig {
    const rig = new Rig({ files, source: sourceOf({ '/a': value }) })
      .template('x', '$/a')
      .template('y', '$/a');
    rig.onRun = (command) => {
      const hidden = files.paths('/out').filter((path) => path.startsWith('/out/.'));
      if (command === 'check')
        files.fail = (step, path) =>
          step === 'rename' && path.includes('/.y-') ? systemError('EIO', path) : undefined;
      else found.push(...hidden.filter((path) => !files.text(path)?.startsWith('#')));
      return 0;
    };
    return rig;
  }

  test('finds no staged file that has been left out of the change', async () => {
    const files = new MemoryFiles(['/c/templates', '/out']);
    for (const name of ['x', 'y']) files.put(`/out/${name}`, 'old');
    const found: string[] = [];
    const rig = rigOf(files, 'new', found);
    await rig.start(resource('x', SETTINGS), resource('y', { ...SETTINGS, checkCmd: 'check' }));
    expect([rig.out('x'), rig.out('y'), rig.commands.includes('reload'), found]).toEqual([
      'new',
      'old',
      true,
      [],
    ]);
  });

  test('finds no staged file of a process that was killed at any step', async () => {
    for (let step = 0, isFinished = false; !isFinished; step++) {
      const files = new MemoryFiles(['/c/templates', '/out']);
      files.put('/out/x', 'old');
      files.crashAt = step;
      isFinished = await Promise.race([
        files.crashed.then(() => false),
        rigOf(files, 'new', [])
          .start(resource('x', SETTINGS))
          .then(() => true),
      ]);
      const found: string[] = [];
      const rig = await rigOf(files.reboot('all'), 'new', found).start(resource('x', SETTINGS));
      expect([rig.out('x'), found], `step ${step}`).toEqual(['new', []]);
    }
  });
});

describe('a one-shot run without a state directory', () => {
  /** Adds what each reload loads to `loaded`. Resolves with undefined if the run has crashed. */
  function run(files: MemoryFiles, value: string, loaded: unknown[] = []): Promise<boolean | undefined> {
    const rig = new Rig({ files, source: sourceOf({ '/a': value }) }).template('x', '$/a');
    rig.onRun = (command) => {
      if (command === 'reload') loaded.push(rig.out('x'));
      return command === 'verify' && rig.out('x') === 'bad' ? 1 : 0;
    };
    const settings = {
      templates: '/c/templates',
      stateDirectory: undefined,
      signal: new AbortController().signal,
    };
    const result = renderOnce([resource('x', SETTINGS)], rig.source, rig.deps, settings);
    return Promise.race([result.then(({ ok }) => ok), files.crashed.then(() => undefined)]);
  }

  function host(previous: string | undefined, mode = 0o644): MemoryFiles {
    const files = new MemoryFiles(['/c/templates', '/out']);
    if (previous !== undefined) files.put('/out/x', previous, mode);
    return files;
  }

  describe.each<[string, Survivors]>([
    ['is killed', 'all'],
    ['loses power', () => false],
  ])('that %s at any step', (_how, survivors) => {
    test.each([
      ['bad', 'old', 0o644],
      ['bad', 'old', 0o600],
      ['bad', undefined, 0],
      ['new', 'old', 0o644],
      ['new', 'old', 0o600],
      ['new', undefined, 0],
    ])('leaves %s over %s with mode %d to the next run', async (value, previous, mode) => {
      for (let step = 0, isFinished = false; !isFinished; step++) {
        const loaded: unknown[] = [];
        const files = host(previous, mode);
        files.crashAt = step;
        isFinished = (await run(files, value, loaded)) !== undefined;
        const next = files.reboot(survivors);
        const ok = await run(next, value, loaded);
        const expected = value === 'new' ? 'new' : previous;
        expect([ok, next.text('/out/x'), loaded.at(-1) ?? previous], `step ${step}`).toEqual([
          value === 'new',
          expected,
          expected,
        ]);
        expect(next.paths('/out'), `step ${step}`).toEqual(expected === undefined ? [] : ['/out/x']);
      }
    });
  });

  function failStep(files: MemoryFiles, failing: string, beginning: string): void {
    files.fail = (step, path) =>
      step === failing && path.startsWith(beginning) ? systemError('EIO', path) : undefined;
  }

  async function killedAfterSwap(): Promise<MemoryFiles> {
    const files = host('old');
    files.fail = (step) => {
      if (step === 'run') files.crashAt = 0;
      return undefined;
    };
    await run(files, 'bad');
    expect(files.text('/out/x')).toBe('bad');
    return files.reboot('all');
  }

  test('keeps the copy for the next run if the disk has no space for a restore', async () => {
    const files = host('old');
    files.fail = (step, path) =>
      files.text('/out/x') === 'bad' && ['create', 'overwrite'].includes(step)
        ? systemError('ENOSPC', path)
        : undefined;
    expect([await run(files, 'bad'), await run(files, 'bad'), files.text('/out/x')]).toEqual([
      false,
      false,
      'bad',
    ]);
    files.fail = () => undefined;
    expect([await run(files, 'bad'), files.text('/out/x'), files.paths('/out')]).toEqual([
      false,
      'old',
      ['/out/x'],
    ]);
  });

  test('takes a file that was repaired by hand after the interruption for the previous one', async () => {
    const files = await killedAfterSwap();
    files.put('/out/x', 'fix');
    expect([await run(files, 'bad'), files.text('/out/x'), files.paths('/out')]).toEqual([
      false,
      'fix',
      ['/out/x'],
    ]);
  });

  test.each([
    ['read', 'read', '/out/.x.'],
    ['restored', 'rename', '/out/x'],
  ])("reloads no group in two versions if one of its copies can't be %s", async (_what, failing, path) => {
    const group = { ...SETTINGS, groupName: 'pair' };
    const loaded: string[] = [];
    const runGroup = (files: MemoryFiles): Promise<unknown> => {
      const rig = new Rig({ files, source: sourceOf({ '/a': 'new' }) });
      rig.template('x', '$/a').template('y', '$/a');
      rig.onRun = (command) => {
        if (command === 'reload') loaded.push(`${rig.out('x')} ${rig.out('y')}`);
        // Any further change is rolled back.
        return command === 'verify' && rig.out('y') === 'new' ? 1 : 0;
      };
      const { signal } = new AbortController();
      const settings = { templates: '/c/templates', stateDirectory: undefined, signal };
      const result = renderOnce([resource('x', group), resource('y', group)], rig.source, rig.deps, settings);
      return Promise.race([result.then(({ ok }) => ok), files.crashed]);
    };
    const killed = host('old');
    killed.put('/out/y', 'old');
    killed.fail = (step) => {
      if (step === 'run') killed.crashAt = 0;
      return undefined;
    };
    await runGroup(killed);
    const broken = killed.reboot('all');
    failStep(broken, failing, path);
    expect([await runGroup(broken), loaded]).toEqual([false, []]);
    await runGroup(broken.reboot('all'));
    expect(loaded).toEqual(['old old']);
  });

  test("doesn't take an interrupted change for applied if its copy can't be found or read", async () => {
    const killed = host('old');
    killed.fail = (step) => {
      if (step === 'run') killed.crashAt = 0;
      return undefined;
    };
    await run(killed, 'new');
    const files = killed.reboot('all');
    const list = vi.spyOn(files, 'list').mockRejectedValue(systemError('EIO', '/out'));
    expect(await run(files, 'new')).toBe(false);
    list.mockRestore();
    failStep(files, 'read', '/out/.x.');
    expect(await run(files, 'new')).toBe(false);

    // A daemon tries again.
    const rig = new Rig({ files, source: sourceOf({ '/a': 'new' }), stateDirectory: undefined });
    await rig.start(resource('x', SETTINGS));
    expect([rig.status('x').state, rig.commands]).toEqual(['failed', []]);
    files.fail = () => undefined;
    await rig.advance(2_000);
    expect([rig.status('x').state, rig.commands]).toEqual(['up_to_date', ['verify', 'reload']]);
    expect(files.paths('/out')).toEqual(['/out/x']);
  });

  test('reloads nothing for a copy that it may not read', async () => {
    const files = host('old');
    files.put('/out/.x.00000002cafe000~', '');
    files.fail = (step, path) =>
      step === 'read' && path.endsWith('~') ? systemError('EACCES', path) : undefined;
    const loaded: unknown[] = [];
    expect([await run(files, 'old', loaded), loaded]).toEqual([true, []]);
  });

  test('restores no copy that another account has planted, and fails', async () => {
    const files = await killedAfterSwap();
    Object.assign(files.inode(files.paths('/out')[0] ?? '') ?? {}, { uid: 1000 });
    expect([await run(files, 'bad'), files.text('/out/x')]).toEqual([false, 'bad']);
  });
});
