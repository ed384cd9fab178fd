import { describe, expect, test, vi } from 'vitest';
import { keysMeantForUnloadable } from '../../../../src/grading/index.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import type { Template } from '../../../../src/templates/types.ts';
import { systemError } from '../scenarios/support/memory-files.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';
import { started } from '../scenarios/support/service-pair.ts';

/** Reads the key that `/mode` names. */
const SWITCH: Template = {
  files: ['/c/templates/x.hbs'],
  render: ({ keys }) => ({ text: keys.get(keys.get('/mode')?.value ?? '')?.value ?? '', warnings: [] }),
};

function switching(more: Partial<Resource>): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/mode': '/a', '/a': '1', '/b': '1' }) }).template('x', 'unused');
  rig.engine.compile = () => Promise.resolve(SWITCH);
  return rig.start(resource('x', more));
}

/** Two sites that can see each other's keys. The check rejects a site with the port `bad`. */
async function sites(template = '~port'): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/sites/a/port': '1', '/sites/b/port': '1' }) });
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/sites'], prune: true };
  const more = { dest: '/out/{{name}}', subtrees: ['/sites'], forEach, checkCmd: 'check {{.src}}' };
  rig.onRun = (command) => (rig.files.text(/\/out\/[^\s']+/.exec(command)?.[0] ?? '') === 'bad' ? 1 : 0);
  return rig.template('web', template).start(resource('web', more));
}

async function failures(rig: Rig, ...args: Parameters<Rig['wait']>): Promise<readonly string[]> {
  const { problems, timedOut } = await rig.wait(...args);
  expect(timedOut).toBe(false);
  return problems.map(({ subject }) => subject);
}

describe('a file that could be rendered', () => {
  test('fails the waits for the keys that it has read, also unchanged ones, and is left out of others', async () => {
    const rig = await sites();
    expect(await failures(rig, await rig.put({ '/sites/a/port': 'bad' }), 1)).toEqual(['/out/a']);
    const revision = await rig.put({ '/sites/b/port': '2' });
    expect(await rig.wait(revision, 1)).toMatchObject({ problems: [], notices: [] });
    const unchanged = { keys: ['/sites/a/port'], since: revision + 1 };
    expect(await failures(rig, revision, 1, unchanged)).toEqual(['/out/a']);
  });

  test.each(['a', 'c'])(
    'fails no wait for a key that changes while the site %s is evaluated',
    async (name) => {
      const rig = await sites();
      let revision = 0;
      rig.files.fail = (step, path) => {
        if (step === 'read' && path === `/out/${name}`) revision ||= rig.source.put({ '/sites/b/port': '2' });
        return undefined;
      };
      await rig.put({ [`/sites/${name}/port`]: 'bad' });
      expect(await rig.wait(revision, 1)).toMatchObject({ problems: [], files: [{ dest: '/out/b' }] });
    },
  );

  test('stays concerned by a change that has marked it, although it reads other keys by now', async () => {
    const rig = await switching({ checkCmd: 'check' });
    rig.onRun = () => 1;
    const from = await rig.put({ '/a': '2' });
    const to = await rig.put({ '/mode': '/b', '/b': '3' });
    expect(await failures(rig, from, 1)).toEqual(['/out/x']);
    expect(await rig.renderer.forHooks.verdict(['/a'], { from, to })).toEqual({
      is: 'rejected',
      by: '/out/x',
    });
  });

  test('is waited for if an earlier change that it has yet to get makes it read the key', async () => {
    const rig = await switching({ wait: { minMs: 1_000, maxMs: 1_000 } });
    await rig.put({ '/mode': '/b' });
    const waiting = rig.wait(await rig.put({ '/b': '2' }), 5_000);
    await rig.advance(1_000);
    expect(await waiting).toMatchObject({ unread: false, files: [{ dest: '/out/x' }] });
  });
});

const BESIDE = [resource('x'), resource('web')];

/** `x` has this template, beside a file that reads `/web`. Neither has `keys`. */
function besideWeb(template: string, keys: Record<string, string> = {}): Rig {
  const source = sourceOf({ '/web': '1', ...keys }, 2);
  return new Rig({ source }).template('x', template).template('web', '$/web');
}

async function restarted(rig: Rig): Promise<Rig> {
  await rig.renderer.shutdown();
  return new Rig({ files: rig.files, source: rig.source }).start(...BESIDE);
}

/** Writes each of the keys, and returns those whose waits fail. A hook that waits for files must get the same verdict. */
async function failingKeys(rig: Rig, ...keys: readonly string[]): Promise<readonly string[]> {
  const failing: string[] = [];
  for (const key of keys) {
    const to = await rig.put({ [key]: `${rig.source.revision}` });
    const answer = await rig.wait(to, 1, { keys: [key] });
    expect(answer.timedOut).toBe(false);
    const hasFailed =
      answer.problems.length > 0 || keysMeantForUnloadable(answer.possibleReads, answer) !== undefined;
    const verdict = await rig.renderer.forHooks.verdict([key], { from: to, to });
    expect(verdict.is).toBe(hasFailed ? 'rejected' : 'applied');
    if (hasFailed) failing.push(key);
  }
  return failing;
}

describe.each([false, true])("a file that couldn't be rendered (restart: %s)", (restarts) => {
  const ready = (rig: Rig) => (restarts ? restarted(rig) : rig);

  test('fails only the waits for the keys that it has read, including a missing one', async () => {
    const rig = await ready(await besideWeb('?/a $/b $/c $/d').start(...BESIDE));
    expect(await failingKeys(rig, '/web', '/a', '/d', '/b', '/web')).toEqual(['/a', '/b']);
    expect(await rig.wait(await rig.put({ '/d': '2' }), 1, { keys: ['/d'] })).toMatchObject({
      unreadKeys: ['/d'],
      notices: [{ subject: '/out/x', mayRead: true }],
    });
    expect(await failures(rig, rig.source.revision, 1, { keys: ['/c'] })).toEqual(['/out/x']);
    expect(await failures(rig, rig.source.revision, 1, { includesEarlier: true })).toEqual(['/out/x']);
  });

  test.each([
    ['$/missing $/new', ['/old']],
    ['BROKEN', ['/old', '/new']],
  ])(
    "fails those for the keys of the file on disk after an edit to %s, and for unread keys if it can't be loaded",
    async (edited, failing) => {
      const first = await besideWeb('$/old', { '/old': '1' }).start(...BESIDE);
      await first.template('x', edited).configure(...BESIDE);
      await first.renderer.idle();
      expect(await failingKeys(await ready(first), '/web', '/old', '/new')).toEqual(failing);
    },
  );

  test('fails the waits that no other file answers if its template has never been valid', async () => {
    const rig = await ready(await besideWeb('BROKEN').start(...BESIDE));
    expect(await failingKeys(rig, '/other', '/web')).toEqual(['/other']);
    expect((await rig.wait(rig.source.revision, 1)).warnings).toEqual([expect.stringContaining('x.hbs')]);
    await rig.template('x', '$/web').configure(...BESIDE);
    expect(await failingKeys(rig, '/other')).toEqual([]);
  });

  test.each(['$/missing', 'BROKEN'])('fails all waits beside an unknown file, with %s', async (template) => {
    const first = besideWeb(template);
    first.files.put('/out/x', 'by hand');
    const rig = await ready(await first.start(...BESIDE));
    expect(await failingKeys(rig, '/web', '/other')).toEqual(['/web', '/other']);
  });
});

describe("a file that couldn't be rendered", () => {
  test('is judged by its `keys` if its destination is unreadable', async () => {
    const rig = besideWeb('$/missing');
    rig.files.fail = (step, path) =>
      step === 'read' && path === '/out/x' ? systemError('EIO', path) : undefined;
    await rig.start(resource('x', { subtrees: ['/missing', '/a'] }), resource('web'));
    expect(await failingKeys(rig, '/web', '/a')).toEqual(['/a']);
  });

  test('is judged by its `keys` if its template has never been valid', async () => {
    const rig = besideWeb('BROKEN');
    await rig.start(resource('x', { subtrees: ['/web', '/a'] }), resource('web'));
    expect(await failingKeys(rig, '/web', '/a', '/other')).toEqual(['/web', '/a']);
  });

  test('may be meant by each unread key of a change, also beside one that is read, and when repeated', async () => {
    const rig = await besideWeb('BROKEN').start(...BESIDE);
    const to = await rig.put({ '/web': '2', '/other': '1' });
    const keys = ['/web', '/other'];
    for (const since of [to, to + 1])
      expect(await rig.wait(to, 1, { keys, since })).toMatchObject({
        problems: [],
        possibleReads: { keys: ['/other'] },
      });
  });

  test('fails the wait for a key of the file on disk that an edit of `keys` hides', async () => {
    const rig = await besideWeb('$/old', { '/old': '1' }).start(...BESIDE);
    await rig.configure(resource('x', { subtrees: ['/new'] }), resource('web'));
    await rig.renderer.idle();
    expect(await failingKeys(rig, '/web', '/old')).toEqual(['/old']);
    // The deletion of a range names no keys. If they are hidden, it looks like this change of a key that nothing follows.
    const { errors } = await rig.wait(await rig.put({ '/unfollowed': '1' }), 1_000);
    expect(errors).toEqual([expect.stringContaining('/out/x')]);
  });

  test('fails the waits for the other files of its [[group]]', async () => {
    const rig = await besideWeb('$/missing').start(...BESIDE.map((one) => ({ ...one, groupName: 'g' })));
    expect(await failures(rig, await rig.put({ '/web': '2' }), 1)).toEqual(['/out/web']);
  });
});

test('a wait for all files fails while a pause keeps an edited template out', async () => {
  const rig = await besideWeb('$/old', { '/old': '1' }).start(...BESIDE);
  await rig.renderer.controls.pause('/out/x', 0);
  const errors = async () => {
    await rig.renderer.idle();
    return (await rig.wait(rig.renderer.revision, 1_000, { includesEarlier: true })).errors;
  };
  expect(await errors()).toEqual([]);
  await rig.template('x', 'new $/old').configure(...BESIDE);
  expect(await errors()).toEqual([expect.stringContaining('paused')]);
});

describe.each([false, true])('a paused file (restart: %s)', (restarts) => {
  test('fails only the waits for what its render or the file on disk has read', async () => {
    let rig = await besideWeb('$/old', { '/old': '1', '/new': '1' }).start(...BESIDE);
    await rig.renderer.controls.pause('/out/x', 0);
    rig.files.put('/out/x', 'by hand');
    await rig.template('x', '$/new').configure(...BESIDE);
    await rig.put({ '/old': '2' });
    if (restarts) rig = await restarted(rig);
    expect(await failingKeys(rig, '/web', '/old', '/new', '/web')).toEqual(['/old', '/new']);
    await rig.put({ '/new': null });
    expect(await failingKeys(rig, '/web', '/old')).toEqual(['/old']);
    expect(rig.status('x').state).toBe('paused');
    expect(rig.out('x')).toBe('by hand');
  });
});

/** Joins the values of `/NAME/*`, and fails on the value `bad`. Then reads `/NAME-port`. */
const LIST: Template = {
  files: [],
  render: ({ keys, dest }) => {
    const name = dest.slice('/out'.length);
    const values = keys.glob(`${name}/*`).map(({ value }) => value);
    if (values.includes('bad')) throw new Error('bad value');
    return { text: [...values, keys.get(`${name}-port`)?.value].join(), warnings: [] };
  },
};

/** Two services without `keys`. With `earlier`, restarts that daemon. */
async function services(keys: Record<string, string>, minEntries = 1, earlier?: Rig): Promise<Rig> {
  await earlier?.renderer.shutdown();
  const world = earlier ? { files: earlier.files, source: earlier.source } : { source: sourceOf(keys, 2) };
  const rig = new Rig({ ...world, options: { storeFlags: [] } }).template('a', '').template('b', '');
  rig.engine.compile = () => Promise.resolve(LIST);
  return rig.start(resource('a', { minEntries: 1 }), resource('b', { minEntries }));
}

describe('a blocked or failed file with a complete render', () => {
  test.each([1, 3])(
    'fails no wait for another list if it has never had its %i entries',
    async (minEntries) => {
      const rig = await services({}, minEntries);
      const revision = await rig.put({ '/a/x': '1' });
      expect(await rig.wait(revision, 1)).toMatchObject({ problems: [], notices: [] });
      expect(await failures(rig, await rig.put({ '/b-port': '2' }), 1)).toEqual(['/out/b']);
      expect(await failures(rig, await rig.put({ '/b/x': 'bad' }), 1)).toEqual(['/out/b']);
      expect(await failures(rig, await rig.put({ '/a/x': '2' }), 1)).toEqual([]);
    },
  );

  test.each([
    [null, false],
    [null, true],
    ['bad', false],
    ['bad', true],
  ])(
    'fails only the waits for what it has read after the value %s (restart: %s)',
    async (value, restarts) => {
      let rig = await services({ '/a/x': '1', '/b/x': '1' });
      await rig.put({ '/b/x': value });
      if (restarts) rig = await services({}, 1, rig);
      const to = await rig.put({ '/a/x': '2' });
      expect(await failures(rig, to, 1)).toEqual([]);
      expect(await rig.renderer.forHooks.verdict(['/a/x'], { from: to, to })).toMatchObject({
        is: 'applied',
      });
      expect(await failures(rig, await rig.put({ '/b-port': '2' }), 1)).toEqual(['/out/b']);
    },
  );

  test("doesn't advise undoing a key that it hasn't read", async () => {
    const rig = await services({ '/a/x': '1', '/b/x': '1' });
    await rig.put({ '/b/x': null });
    await rig.put({ '/a/x': '2' });
    const advice = JSON.stringify(rig.renderer.status().resources[1]?.status);
    expect(advice).toContain('/b/x');
    expect(advice).not.toContain('/a/x');
  });

  test('fails the wait for a key that only the file on disk has read', async () => {
    const rig = await switching({ checkCmd: 'check' });
    rig.onRun = () => 1;
    await rig.put({ '/mode': '/b', '/b': '3' });
    expect(await failures(rig, await rig.put({ '/a': '2' }), 1)).toEqual(['/out/x']);
  });

  test('fails no wait for a key that only shows that a directory above its own exists', async () => {
    const rig = new Rig({ source: sourceOf({ '/all/a': '1', '/tls/a': '1' }) }).template('x', '');
    const render: Template['render'] = ({ keys }) => {
      const found = [keys.entry('', 'tls'), keys.entry('', 'all'), keys.entry('/all', 'b')];
      return { text: found[2]?.value ?? '', warnings: [] };
    };
    rig.engine.compile = () => Promise.resolve({ files: [], render });
    await rig.start(resource('x', { refuseEmpty: true }));
    expect(await failures(rig, await rig.put({ '/all/a': '2' }), 1)).toEqual([]);
    expect(await failures(rig, await rig.put({ '/tls/a': null }), 1)).toEqual(['/out/x']);
  });
});

test.each([false, true])(
  "a failing item fails the waits for its own keys, but not for another item's (unknown file: %s)",
  async (exists) => {
    const rig = await sites();
    if (exists) rig.files.put('/out/c', 'by hand');
    await rig.put({ '/sites/c/name': 'c' });
    expect(await failures(rig, await rig.put({ '/sites/c/other': '1' }), 1)).toEqual(['/out/c']);
    for (const value of ['2', null, '3'])
      expect(await failures(rig, await rig.put({ '/sites/b/port': value }), 1)).toEqual([]);
  },
);

test('a wait that accepts old files fails only for one that its service may not run with', async () => {
  const rig = await started();
  const revision = await rig.put({ '/a': null });
  const options = { includesEarlier: true, acceptsOldFiles: true };
  expect(await rig.wait(revision, 1, options)).toMatchObject({
    problems: [],
    notices: [{ subject: '/out/x' }],
  });
  rig.files.put('/out/x', 'by hand');
  expect(await failures(rig, revision, 1, options)).toEqual(['/out/x']);
});

test('a wait covers the file of an item that comes or goes, even if its template reads no key', async () => {
  const rig = await sites('fixed');
  for (const value of ['1', null]) {
    const waiting = rig.wait(rig.source.put({ '/sites/c/port': value }), 1_000);
    expect(await waiting).toMatchObject({ unread: false, files: [{ dest: '/out/c' }] });
    expect(rig.out('c')).toBe(value === null ? undefined : 'fixed');
  }
});

describe('a wait examines', () => {
  test('the files that it concerns for edits, and all files only if it has no change', async () => {
    const rig = await started();
    const revision = await rig.put({ '/a': '2' });
    rig.files.put('/out/y', 'by hand');
    const version = vi.spyOn(rig.files, 'version');
    expect(await failures(rig, revision, 1)).toEqual([]);
    expect(version.mock.calls).toEqual([['/out/x']]);
    rig.files.put('/out/x', 'by hand');
    expect(await failures(rig, revision, 1)).toEqual(['/out/x']);
    expect(await failures(rig, revision, 1, { includesEarlier: true })).toEqual(['/out/x', '/out/y']);
  });

  test('the service of those files, which somebody may have reloaded with an edit', async () => {
    const rig = await started();
    const revision = await rig.put({ '/a': '2' });
    rig.files.put('/out/x', 'by hand');
    rig.service.restart();
    rig.files.put('/out/x', '2');
    const loaded = rig.wait(revision, 60_000).then(({ timedOut }) => timedOut || rig.service.running?.x);
    await rig.clock.yield();
    await rig.advance(5_000);
    expect(await loaded).toBe('2');
  });

  test('no other service, not even one that is known to have crashed', async () => {
    const rig = await started();
    const other = await rig.put({ '/other': '1' });
    rig.service.reportedHealth = { status: 'crashed', reason: 'it has exited' };
    expect(await rig.wait(other, 1)).toMatchObject({ problems: [], notices: [] });
    expect(await failures(rig, other, 1, { keys: ['/a'] })).toEqual(['/out/x']);
    expect(await rig.wait(other, 1)).toMatchObject({ problems: [], notices: [] });
  });
});
