import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/types.js';
import { systemError } from './memory-files.js';
import { Rig, resource, sourceOf } from './rig.js';

/** Resolves when the next command starts, with a function that ends it. */
function nextCommand(rig: Rig): Promise<(exitCode: number) => void> {
  return new Promise((began) => {
    rig.onRun = () => new Promise((end) => began(end));
  });
}

describe('a new template that finds none of its keys, although the previous one did', () => {
  async function mistyped(): Promise<Rig> {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x'));
    rig.template('x', '*/typo/*');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    return rig;
  }

  it('leaves the file as it is, also when keys change and after a restart, until it is corrected', async () => {
    const rig = await mistyped();
    const lastError = expect.stringContaining('the new version of its template or resource finds none');
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x')).toMatchObject({ state: 'blocked', lastError });
    await rig.put({ '/s/b': '2' });
    expect(rig.out('x')).toBe('1');
    await rig.renderer.shutdown();

    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('1');
    expect(again.status('x')).toMatchObject({ state: 'blocked', lastError });
    again.template('x', '*/s/*');
    await again.configure(resource('x'));
    await again.renderer.idle();
    expect(again.out('x')).toBe('1,2');
    await again.put({ '/s/a': null, '/s/b': null });
    expect(again.out('x')).toBe('');
  });

  it('leaves the file as it is if the template was truncated before it reads any key, until that is accepted', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x'));
    await rig.template('x', 'only the header').configure(resource('x'));
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x')).toMatchObject({
      state: 'blocked',
      lastError: expect.stringContaining('reads no keys'),
    });
    await rig.renderer.accept('/out/x');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('only the header');
    await rig.template('x', 'another header').configure(resource('x'));
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('another header');
  });

  it('leaves the file as it is after a restart, even if the disk was full when it was blocked', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x'));
    rig.files.fail = (step, path) =>
      step === 'create' && path.startsWith('/state/') ? systemError('ENOSPC', path) : undefined;
    rig.template('x', '*/typo/*');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    expect(rig.status('x').state).toBe('blocked');
    expect(rig.log).toContainEqual(expect.stringMatching(/^can't save the state of \/out\/x: ENOSPC/));
    rig.files.fail = () => undefined;
    await rig.renderer.resync();
    await rig.renderer.shutdown();

    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(resource('x'));
    expect(again.out('x')).toBe('1');
    expect(again.status('x').state).toBe('blocked');
  });

  it('leaves the file as it is if the template was changed while confetd was stopped', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x'));
    await rig.renderer.setGeneration({
      resources: [resource('x')],
      hooks: [],
      registers: [],
      problems: [],
      files: [],
    });
    await rig.renderer.shutdown();
    const next = new Rig({ source: rig.source, files: rig.files.reboot('all') }).template('x', '*/typo/*');
    await next.start(resource('x'));
    expect(next.out('x')).toBe('1');
    expect(next.status('x').state).toBe('blocked');
  });

  it.each([{ subtrees: ['/typo'] }, { prefix: '/typo' }])(
    'leaves the file as it is if the resource got %j while confetd was stopped',
    async (change) => {
      const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
        .template('x', '*/s/*')
        .start(resource('x'));
      await rig.renderer.shutdown();
      const next = new Rig({ source: rig.source, files: rig.files.reboot('all') });
      await next.start(resource('x', change));
      expect(next.out('x')).toBe('1');
      expect(next.status('x').state).toBe('blocked');
    },
  );

  it('leaves the file as it is if the template misspells one entry of keys, until that is removed too', async () => {
    const subtrees = ['/name', '/never-read', '/s'];
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1', '/name': 'n', '/never-read': 'x' }) })
      .template('x', '$/name */s/*')
      .start(resource('x', { subtrees }));
    await rig.template('x', '$/name and */s/*').configure(resource('x', { subtrees }));
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('n and 1');
    await rig.template('x', '$/name */typo/*').configure(resource('x', { subtrees }));
    await rig.renderer.idle();
    await rig.renderer.shutdown();

    const again = await new Rig({ source: rig.source, files: rig.files }).start(resource('x', { subtrees }));
    expect(again.out('x')).toBe('n and 1');
    expect(again.status('x')).toMatchObject({
      state: 'blocked',
      lastError: expect.stringContaining('no longer reads /s:'),
    });
    await again.renderer.shutdown();
    const third = await new Rig({ source: rig.source, files: rig.files }).start(
      resource('x', { subtrees: ['/name'] }),
    );
    expect(third.out('x')).toBe('n ');
  });

  it.each(['%up', '?up/a', '*up/*'])(
    'leaves the file as it is if a name lacks its leading slash: %s',
    async (typo) => {
      const both = resource('x', { subtrees: ['/port', '/up'] });
      const rig = new Rig({ source: sourceOf({ '/up/a': 'A', '/port': '80' }) });
      await rig.template('x', '$/port */up/*').start(both);
      await rig.template('x', `$/port ${typo}`).configure(both);
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('80 A');
      expect(rig.status('x')).toMatchObject({
        state: 'blocked',
        lastError: expect.stringContaining(`no longer reads /up: it reads ${typo.slice(1)}, which lacks`),
      });
    },
  );

  it('redacts such a name for a sensitive file, since it may be a value', async () => {
    const both = resource('x', { subtrees: ['/port', '/up'], sensitive: true });
    const rig = new Rig({ source: sourceOf({ '/up/a': 'A', '/port': '80' }) });
    await rig.template('x', '$/port */up/*').start(both);
    await rig.template('x', '$/port ?hunter2').configure(both);
    await rig.renderer.idle();
    expect(rig.status('x').lastError).toMatch(/it reads \[redacted .*lacks a leading slash/);
    expect(JSON.stringify([rig.renderer.status(), rig.lines, rig.events])).not.toContain('hunter2');
  });

  it('is written if the template only stops reading an entry of keys, with a warning until that is removed too', async () => {
    const both = resource('x', { subtrees: ['/maintenance', '/s'] });
    const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/maintenance': 'off' }) });
    await rig.template('x', '$/maintenance */s/*').start(both);
    await rig.template('x', '*/s/*').configure(both);
    await rig.renderer.idle();
    await rig.put({ '/s/b': '2' });
    expect(rig.out('x')).toBe('1,2');
    expect(rig.status('x').warning).toContain('no longer reads /maintenance');
    await rig.configure(resource('x', { subtrees: ['/s'] }));
    await rig.renderer.idle();
    expect(rig.status('x').warning).toBe('');
  });

  describe('if only one entry of keys is changed', () => {
    async function withKeys(...subtrees: string[]): Promise<Rig> {
      const rig = await new Rig({ source: sourceOf({ '/s/a': '1', '/s/b': '2', '/name': 'n' }) })
        .template('x', '$/name */s/*')
        .start(resource('x', { subtrees: ['/name', '/s'] }));
      await rig.renderer.shutdown();
      return new Rig({ source: rig.source, files: rig.files }).start(resource('x', { subtrees }));
    }

    it('leaves the file as it is while the template still reads the previous entry, until that is accepted', async () => {
      const rig = await withKeys('/name', '/typo');
      expect(rig.out('x')).toBe('n 1,2');
      expect(rig.status('x')).toMatchObject({
        state: 'blocked',
        lastError: expect.stringContaining('reads /s,'),
      });
      await rig.renderer.accept('/out/x');
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('n ');
    });

    it('writes the file if the entry has only become narrower', async () => {
      expect((await withKeys('/name', '/s/a')).out('x')).toBe('n 1');
    });
  });

  it('leaves the file as it is if keys change at the same time', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x', { reloadCmd: 'reload' }));
    const reload = nextCommand(rig);
    rig.source.put({ '/s/b': '2' });
    const end = await reload;
    rig.onRun = () => 0;
    rig.template('x', '*/typo/*');
    const adopted = rig.configure(resource('x', { reloadCmd: 'reload' }));
    rig.source.put({ '/s/c': '3' });
    end(0);
    await adopted;
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1,2');
    expect(rig.status('x').state).toBe('blocked');
  });

  it('leaves the file as it is if a key changes while the change of another file has to wait', async () => {
    const reloaded = { reloadCmd: 'reload' };
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1', '/y': '1' }) })
      .template('x', '*/s/*')
      .template('y', '$/y')
      .start(resource('x'), resource('y', reloaded));
    const reload = nextCommand(rig);
    rig.source.put({ '/y': '2' });
    const end = await reload;
    rig.template('x', '*/typo/*');
    const adopted = rig.configure(resource('x'), resource('y', { ...reloaded, mode: 0o600 }));
    // By then the new template of x is in use, and the change of y waits for the reload.
    await rig.clock.yield();
    rig.source.put({ '/s/b': '2' });
    await rig.clock.yield();
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('blocked');
    rig.onRun = () => 0;
    end(0);
    await adopted;
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('blocked');
  });

  it('leaves the file as it is if it was paused meanwhile', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x'));
    await rig.renderer.pause('/out/x', 0);
    rig.template('x', '*/typo/*');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    await rig.renderer.resume('/out/x');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('blocked');
  });

  it('leaves the file as it is if the error is in `keys`', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x', { subtrees: ['/s'] }));
    await rig.configure(resource('x', { subtrees: ['/typo'] }));
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x').state).toBe('blocked');
  });

  it.each<Partial<Resource>>([
    { verifyCmd: 'verify' },
    { reloadCmd: 'reload', rollbackOnReloadFailure: true },
  ])('leaves the file as it is after a version without keys was rolled back: %j', async (commands) => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', '*/s/*')
      .start(resource('x', commands));
    rig.onRun = () => (rig.out('x') === 'fixed' ? 1 : 0);
    for (const template of ['fixed', '*/typo/*']) {
      rig.template('x', template);
      await rig.configure(resource('x', commands));
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('1');
    }
    expect(rig.status('x').state).toBe('blocked');
  });

  it.each(['after', 'before'])(
    'leaves the file as it is if confetd was killed before the verification, and the template changes %s it',
    async (when) => {
      const verified = resource('x', { verifyCmd: 'verify' });
      const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) }).template('x', 'fixed').start(verified);
      let { files } = rig;
      rig.onRun = () => {
        files = rig.files.reboot('all');
        return 0;
      };
      rig.template('x', '*/s/*');
      await rig.configure(verified);
      await rig.renderer.idle();

      const again = new Rig({ source: rig.source, files });
      if (when === 'after') await again.start(verified);
      else await again.configure(verified);
      again.template('x', '*/typo/*');
      await again.configure(verified);
      again.source.sendSnapshot();
      await again.renderer.idle();
      expect(again.out('x')).toBe('1');
      expect(again.status('x').state).toBe('blocked');
    },
  );

  it('blocks no later version after it was corrected, even if confetd was killed twice meanwhile', async () => {
    const verified = resource('x', { verifyCmd: 'verify' });
    let files = new Rig().files;
    let rig = new Rig({ source: sourceOf({ '/s/a': '1' }), files });
    const killedAtVerify = (): number => {
      files = rig.files.reboot('all');
      return 0;
    };
    rig.onRun = killedAtVerify;
    await rig.template('x', '*/s/*').start(verified);

    rig = new Rig({ source: rig.source, files });
    rig.onRun = killedAtVerify;
    await rig.renderer.start();
    await rig.configure(verified);
    await rig.template('x', '*/typo/*').configure(verified);
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.status('x').state).toBe('blocked');

    rig = new Rig({ source: rig.source, files });
    await rig.template('x', '*/s/*').start(verified);
    expect(rig.commands).toEqual(['verify']);
    await rig.put({ '/s/a': null });
    expect(rig.out('x')).toBe('');
  });

  it('is written if the previous version read no keys at all', async () => {
    const rig = await new Rig({ source: sourceOf({ '/s/a': '1' }) })
      .template('x', 'fixed')
      .start(resource('x'));
    // A pass that finds the file up to date records this too.
    await rig.renderer.resync();
    rig.template('x', 'fixed */maintenance');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('fixed ');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '', warning: '' });
  });

  it('is written once that is accepted, or when there is a key for it', async () => {
    const accepted = await mistyped();
    expect(await accepted.renderer.accept('/out/x')).toEqual(['/out/x']);
    await accepted.renderer.idle();
    expect(accepted.out('x')).toBe('');
    const filled = await mistyped();
    await filled.put({ '/typo/a': '3' });
    expect(filled.out('x')).toBe('3');
  });
});

describe('a store that has only the keys which this host registers itself', () => {
  async function afterLosingTheData(): Promise<Rig> {
    const rig = new Rig({ source: sourceOf({}) }).template('x', '*/s/*');
    const x = resource('x');
    rig.files.put(x.dest, 'all servers');
    await rig.start(x);
    const { name, position } = x;
    const own = {
      name,
      position,
      key: '/s/me',
      value: 'me',
      ttl: 10,
      probe: undefined,
      checkIntervalMs: 100,
    };
    await rig.renderer.setGeneration({ resources: [x], hooks: [], registers: [own], problems: [] });
    await rig.put({ '/s/me': 'me', '/unread': '1' });
    return rig;
  }

  it('leaves an existing file as it is until there is another key', async () => {
    const rig = await afterLosingTheData();
    expect([rig.out('x'), rig.status('x').state]).toEqual(['all servers', 'blocked']);
    await rig.put({ '/s/other': 'other' });
    expect(rig.out('x')).toContain('other');
  });

  it('replaces the file when an operator accepts that', async () => {
    const rig = await afterLosingTheData();
    await rig.renderer.accept('');
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('me');
  });
});
