import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.js';
import { renderOnce } from '../../../../../src/render/engine/onetime.js';
import { MemoryFiles, type Survivors, systemError } from '../memory-files.js';
import { Rig, resource, sourceOf } from '../rig.js';

const SETTINGS = { verifyCmd: 'verify', reloadCmd: 'reload' };

describe('the copy of the previous file', () => {
  it.each<[string, string | undefined, Partial<Resource>, string]>([
    ['the state directory', '/state', {}, '/state/previous'],
    ['stage_dir', '/state', { stageDir: '/stage' }, '/stage'],
    ['the directory of dest if the state is on another mount', '/mount', {}, '/out'],
    ['the directory of dest without a state directory', undefined, {}, '/out'],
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

  it('must be written before the swap', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': 'old' }) }).template('x', '$/a');
    await rig.start(resource('x', SETTINGS));
    rig.files.fail = (step, path) =>
      step === 'write' && path.startsWith('/state/previous/') ? systemError('ENOSPC', path) : undefined;
    await rig.put({ '/a': 'new' });
    expect([rig.status('x').state, [...(rig.files.seen.get('/out/x') ?? [])]]).toEqual(['failed', ['old']]);
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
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
    it.each([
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

  it('takes a file that was repaired by hand after the interruption for the previous one', async () => {
    const files = await killedAfterSwap();
    files.put('/out/x', 'fix');
    expect([await run(files, 'bad'), files.text('/out/x'), files.paths('/out')]).toEqual([
      false,
      'fix',
      ['/out/x'],
    ]);
  });

  it('restores no copy that another account has planted, and fails', async () => {
    const files = await killedAfterSwap();
    Object.assign(files.inode(files.paths('/out')[0] ?? '') ?? {}, { uid: 1000 });
    expect([await run(files, 'bad'), files.text('/out/x')]).toEqual([false, 'bad']);
  });
});
