import { describe, expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const X = resource('x', { keepExpired: ['/s'] });

const warningsOf = (rig: Rig, name = 'x') => rig.status(name).status?.warnings.map(({ message }) => message);

async function expire(rig: Rig, ...keys: readonly string[]): Promise<void> {
  const changedBy = { user: '', certificate: '', member: 'm1', isInternal: true };
  rig.source.author = { changedBy, changedAt: 0 };
  for (const key of keys) {
    await rig.advance(1_000);
    await rig.put({ [key]: null });
  }
  rig.source.author = undefined;
}

function withServers(keys: Readonly<Record<string, string>>): Rig {
  const source = sourceOf(keys);
  source.isLeased = (key) => key.startsWith('/s/');
  return new Rig({ source });
}

async function cutOff(): Promise<Rig> {
  const rig = withServers({ '/s/a': 'a', '/s/b': 'b', '/port': '80' });
  await rig.template('x', '?/port */s/*').template('y', '?/port ?/s/a').start(X, resource('y'));
  await expire(rig, '/s/a', '/s/b');
  return rig;
}

describe('keys that expire together leave a file at their time', () => {
  test('if its resource lacks keep_expired, even while another file keeps them', async () => {
    const rig = withServers({ '/s/a': 'a', '/s/b': 'b', '/s/office': 'o' });
    rig.source.isLeased = (key) => key !== '/s/office';
    await rig.template('x', '*/s/*').template('y', '*/s/*').start(X, resource('y'));
    await expire(rig, '/s/a');
    expect(rig.out('y')).toBe('b,o');
    await expire(rig, '/s/b');
    expect([rig.out('x'), rig.out('y'), warningsOf(rig, 'y')]).toEqual(['a,b,o', 'o', []]);
  });

  test('if they are outside of keep_expired', async () => {
    const rig = withServers({ '/s/web/a': 'a', '/s/web/b': 'b', '/s/allow/c': 'c', '/s/allow/d': 'd' });
    await rig.template('x', '*/s/*/*').start(resource('x', { keepExpired: ['/s/web'] }));
    await expire(rig, '/s/web/a', '/s/allow/c', '/s/web/b', '/s/allow/d');
    expect(rig.out('x')).toBe('a,b');
  });

  test('and remove the file of their item', async () => {
    const rig = withServers({ '/s/web/a': 'a', '/s/web/b': 'b', '/s/db/a': 'd' }).template('x', '*/s/web/*');
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
    await rig.start(resource('x', { dest: '/out/{{name}}', subtrees: ['/s'], forEach }));
    await expire(rig, '/s/web/a', '/s/web/b');
    expect([rig.out('web'), rig.out('db')]).toEqual([undefined, '']);
  });

  test('unless min_entries blocks it', async () => {
    const rig = withServers({ '/s/a': 'a', '/s/b': 'b' });
    await rig.template('x', '*/s/*').start(resource('x', { minEntries: 1 }));
    await expire(rig, '/s/a', '/s/b');
    expect([rig.out('x'), rig.status('x').status?.reason?.code]).toEqual(['b', 'TooFewKeys']);
  });
});

describe('an edit of keep_expired', () => {
  async function edit(rig: Rig, edited: typeof X): Promise<void> {
    await rig.configure(edited);
    await rig.renderer.idle();
  }

  test.each(['running', 'stopped'])('ends the retention for good, while confetd is %s', async (when) => {
    let rig = await cutOff();
    const edited = resource('x', { keepExpired: ['/t'] });
    if (when === 'stopped') {
      await rig.renderer.shutdown();
      rig = await new Rig({ source: rig.source, files: rig.files }).start(edited);
    } else await edit(rig, edited);
    expect([rig.out('x'), warningsOf(rig)]).toEqual(['80 ', []]);
    await edit(rig, X);
    await rig.renderer.shutdown();
    expect([rig.out('x'), rig.files.text('/state/retained-keys')]).toEqual(['80 ', '[]']);
  });

  test('keeps what it still names', async () => {
    const rig = await cutOff();
    await edit(rig, resource('x', { keepExpired: [''] }));
    expect(rig.out('x')).toBe('80 a,b');
  });

  test('protects keys that have been there before', async () => {
    const rig = withServers({ '/s/a': 'a', '/s/b': 'b' });
    await rig.template('x', '*/s/*').start(resource('x'));
    await edit(rig, X);
    await expire(rig, '/s/a', '/s/b');
    expect(rig.out('x')).toBe('a,b');
  });

  test('lets the file of an expired item be removed', async () => {
    const rig = withServers({ '/s/web/a': 'a', '/s/web/b': 'b', '/s/db/a': 'd' }).template('x', '*/s/web/*');
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
    const sites = resource('x', { dest: '/out/{{name}}', subtrees: ['/s'], forEach });
    await rig.start({ ...sites, keepExpired: ['/s'] });
    await expire(rig, '/s/web/a', '/s/web/b');
    expect(rig.out('web')).toBe('b');
    await edit(rig, sites);
    expect([rig.out('web'), rig.out('db')]).toEqual([undefined, '']);
  });
});

describe('with keep_expired, a file whose leased keys have all expired within one TTL', () => {
  test('keeps them and says so, takes other changes, and follows the keys when one returns', async () => {
    const rig = await cutOff();
    expect([rig.out('x'), rig.out('y')]).toEqual(['80 a,b', '80 default']);
    expect(warningsOf(rig)).toEqual([expect.stringMatching(/under \/s .* keeps 2 /)]);
    expect(rig.status('x').commands).toEqual(['confetctl accept /out/x']);
    await rig.put({ '/port': '81' });
    expect(rig.out('x')).toBe('81 a,b');
    await rig.put({ '/s/b': 'b' });
    expect([rig.out('x'), warningsOf(rig)]).toEqual(['81 b', []]);
  });

  test.each(['/out/x', undefined])(
    'loses them when an operator accepts %j, also after a restart',
    async (dest) => {
      const rig = await cutOff();
      expect(await rig.renderer.controls.accept(dest)).toEqual(['/out/x']);
      await rig.renderer.idle();
      expect(rig.out('x')).toBe('80 ');
      await rig.renderer.shutdown();
      const again = await new Rig({ source: rig.source, files: rig.files }).start(X);
      expect(again.out('x')).toBe('80 ');
    },
  );

  test('keeps them across a restart', async () => {
    const rig = await cutOff();
    await rig.renderer.shutdown();
    rig.source.put({ '/port': '81' });
    const again = await new Rig({ source: rig.source, files: rig.files }).start(X);
    expect([again.out('x'), warningsOf(again)?.length]).toEqual(['81 a,b', 1]);
  });

  test('keeps them when a leased key appears that it does not read, also after a restart', async () => {
    const rig = await cutOff();
    await rig.put({ '/s/meta/heartbeat': '1' });
    expect(rig.out('x')).toBe('80 a,b');
    await rig.renderer.shutdown();
    const again = await new Rig({ source: rig.source, files: rig.files }).start(X);
    expect(again.out('x')).toBe('80 a,b');
    const { files } = await again.wait(await again.put({ '/s/c': 'c' }), 1);
    expect([again.out('x'), files.length]).toEqual(['80 c', 1]);
  });

  test('loses them if a server has arrived while confetd was stopped, before waiters are answered', async () => {
    const rig = await cutOff();
    await rig.renderer.shutdown();
    const revision = rig.source.put({ '/s/c': 'c' });
    const again = new Rig({ source: rig.source, files: rig.files });
    const seen = again.wait(revision, 1_000).then(() => again.out('x'));
    await again.start(X);
    expect([await seen, warningsOf(again)]).toEqual(['80 c', []]);
  });

  test.each(['running', 'stopped'])(
    'forgets them when its resource is removed while confetd is %s',
    async (when) => {
      let rig = await cutOff();
      if (when === 'stopped') {
        await rig.renderer.shutdown();
        rig = await new Rig({ source: rig.source, files: rig.files }).start(resource('y'));
      } else await rig.configure(resource('y'));
      await rig.renderer.shutdown();
      expect(rig.files.text('/state/retained-keys')).toBe('[]');
    },
  );

  test('keeps them while an error in conf.d keeps its resource from being loaded', async () => {
    const rig = await cutOff();
    await rig.renderer.setConfiguration({
      resources: [resource('y')],
      hooks: [],
      problems: [{ severity: 'error', file: '/conf.d/x.toml', line: 1, column: 1, message: 'refused' }],
    });
    await rig.configure(X, resource('y'));
    await rig.put({ '/port': '81' });
    expect(rig.out('x')).toBe('81 a,b');
  });

  test('keeps them across a restart as the file of an item, which is unknown until the keys are loaded', async () => {
    const rig = withServers({ '/s/a': 'a', '/s/b': 'b', '/sites/web': '' }).template('x', '*/s/*');
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: false };
    const sites = resource('x', { dest: '/out/{{name}}', forEach, keepExpired: ['/s'] });
    await rig.start(sites);
    await expire(rig, '/s/a', '/s/b');
    await rig.renderer.shutdown();
    const again = await new Rig({ source: rig.source, files: rig.files }).start(sites);
    expect([again.out('web'), warningsOf(again, 'x[/sites/web]')?.length]).toEqual(['a,b', 1]);
    await again.put({ '/sites/web': null });
    await again.renderer.shutdown();
    expect(again.files.text('/state/retained-keys')).toBe('[]');
  });

  test('is not removed with its for_each item until an operator accepts that', async () => {
    const rig = withServers({ '/s/web/a': 'a', '/s/web/b': 'b', '/s/db/a': 'd' }).template('x', '*/s/web/*');
    const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s'], prune: true };
    await rig.start(
      resource('x', { dest: '/out/{{name}}', subtrees: ['/s'], forEach, keepExpired: ['/s/{{name}}'] }),
    );
    await expire(rig, '/s/web/a', '/s/web/b');
    expect(rig.out('web')).toBe('b');
    expect(rig.status('x[/s/web]').status?.reason?.message).toContain('within one TTL');
    await rig.renderer.controls.accept('/out/web');
    await rig.renderer.idle();
    expect(rig.out('web')).toBeUndefined();
  });
});
