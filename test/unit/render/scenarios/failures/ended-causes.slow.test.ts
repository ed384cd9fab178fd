import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Controller } from '../../../../../src/render/reconcile/controller.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const CHECKED = { ...WEB, verifyCmd: 'verify', service: { ...SPEC, deferrableCheck: 'verify' } };

/** Like nginx: a file can say `broken`, and `defines` or `uses` an upstream, which has to exist exactly once. */
function errorIn(rig: Rig): string {
  const paths = rig.files.paths('/out').filter((path) => !path.includes('/.'));
  const saying = (word: string) => paths.filter((path) => rig.files.text(path)?.includes(word));
  const [[broken], [first, second], [user]] = [saying('broken'), saying('defines'), saying('uses')];
  if (broken !== undefined) return `unknown directive in ${broken}:1`;
  if (second !== undefined) return `duplicate upstream in ${second}:1`;
  return user !== undefined && first === undefined ? `host not found in upstream "app" in ${user}:1` : '';
}

async function sites(contents: Readonly<Record<string, string>> = {}): Promise<Rig> {
  const rig = new Rig({
    source: sourceOf(Object.fromEntries(NAMES.map((name) => [`/${name}`, contents[name] ?? '1']))),
  });
  for (const name of NAMES) rig.template(name, `$/${name}`);
  // The process ID differs in each run.
  rig.output = () => errorIn(rig) && `[emerg] ${rig.ran.length}: ${errorIn(rig)}`;
  rig.onRun = () => (errorIn(rig) === '' ? 0 : 1);
  return await rig.start(...NAMES.map((name) => resource(name, CHECKED)));
}

async function pass(rig: Rig, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) await rig.advance(1_000);
}

async function failuresOfWait(rig: Rig): Promise<number> {
  const { errors, timedOut } = await rig.wait(rig.source.revision, 1_000, { includesEarlier: true });
  expect(timedOut).toBe(false);
  return errors.length;
}

/** The site `a` has failed as a duplicate of /out/old, which confetd doesn't manage. */
async function duplicated(): Promise<Rig> {
  const rig = await sites();
  rig.files.put('/out/old', 'defines');
  await rig.put({ '/a': 'defines' });
  return rig;
}

describe.each([
  ['alone', {}],
  ['beside a broken site', { '/c': 'broken' }],
])('%s', (_where, others) => {
  test.each([
    [{ '/a': 'uses' }, { '/b': 'defines' }],
    [{ '/b': 'defines' }, { '/a': 'uses' }],
  ])('an upstream moves to another file by %j and then %j', async (first, second) => {
    const rig = await sites({ a: 'defines uses' });
    for (const keys of [others, first, second]) {
      await rig.put(keys);
      await pass(rig, 3);
    }
    expect(rig.service.running).toMatchObject({ a: 'uses', b: 'defines' });
  });

  test("a file is applied within a minute after its duplicate, which confetd doesn't manage, is gone", async () => {
    const rig = await duplicated();
    await rig.put(others);
    await pass(rig, 600);
    await rig.files.remove('/out/old');
    await pass(rig, 60);
    expect(rig.service.running?.a).toBe('defines');
  });
});

test('a change of another file ends the wait for a host name', async () => {
  const rig = await sites();
  await rig.put({ '/a': 'uses' });
  await rig.put({ '/b': 'defines' });
  expect(rig.service.running?.a).toBe('uses');
});

test('a file that the service has rejected delays no retry of one that has failed its check', async () => {
  const rig = await duplicated();
  await rig.put({ '/c': 'bad' });
  for (let change = 2; change < 8; change++) {
    await rig.put({ '/d': `${change}` });
    await pass(rig, 200);
  }
  await rig.files.remove('/out/old');
  await pass(rig, 60);
  expect(rig.service.running?.a).toBe('defines');
});

test('a change of a file that the error names is noticed, wherever that is', async () => {
  const rig = await sites();
  rig.files.put('/state/key', 'wrong');
  rig.output = () => 'key values mismatch: "/state/key"';
  rig.onRun = () => (rig.out('a') === '2' && rig.files.text('/state/key') === 'wrong' ? 1 : 0);
  await rig.put({ '/a': '2' });
  rig.files.put('/state/key', 'right');
  expect(await failuresOfWait(rig)).toBe(0);
});

describe('a wait', () => {
  test.each([
    ["a file that confetd doesn't manage", (rig: Rig) => rig.files.put('/out/old', '')],
    ['a file that is removed', (rig: Rig) => rig.files.remove('/out/old')],
  ])('looks at once for a change of %s, even just after a retry', async (_what, end) => {
    const rig = await duplicated();
    await rig.put({ '/d': '2' });
    await Promise.resolve(end(rig));
    expect([await failuresOfWait(rig), rig.service.running?.a]).toEqual([0, 'defines']);
  });

  test('tries a file at once after the edit of another template, even just after a retry', async () => {
    const rig = await sites({ b: 'defines' });
    await rig.put({ '/a': 'defines' });
    await rig.put({ '/d': '2' });
    await rig.template('b', 'merged').configure(...NAMES.map((name) => resource(name, CHECKED)));
    expect([await failuresOfWait(rig), rig.service.running?.a]).toEqual([0, 'defines']);
  });

  test('looks for a file that has failed because of its template, while no key has changed', async () => {
    const rig = await sites();
    rig.files.put('/out/old', 'defines');
    await rig.template('a', 'defines').configure(...NAMES.map((name) => resource(name, CHECKED)));
    await rig.renderer.idle();
    await rig.files.remove('/out/old');
    await failuresOfWait(rig);
    expect(rig.service.running?.a).toBe('defines');
  });

  test('tries a file once for each change', async () => {
    const rig = await duplicated();
    rig.files.put('/out/new', '');
    rig.ran.length = 0;
    for (let count = 0; count < 3; count++) expect(await failuresOfWait(rig)).toBe(1);
    expect(rig.ran).toHaveLength(1);
  });
});

describe.each([[['a']], [['a', 'b']], [['a', 'b', 'c']]])('the broken sites %j', (broken) => {
  async function withBroken(): Promise<Rig> {
    const rig = await sites();
    rig.service.checks = 'beside';
    for (const name of broken) await rig.put({ [`/${name}`]: 'broken' });
    await pass(rig, 10);
    rig.ran.length = 0;
    return rig;
  }

  test('cost no check while nothing changes but their own rollbacks', async () => {
    const rig = await withBroken();
    await pass(rig, 600);
    expect([await failuresOfWait(rig), rig.ran.length]).toEqual([broken.length, 0]);
  });

  test('cost the changes of another site no reload, and a check a minute each', async () => {
    const rig = await withBroken();
    const [minutes, changes, reloads] = [6, 36, rig.service.reloads];
    let activations = 0;
    const activate = rig.service.activate.bind(rig.service);
    rig.service.activate = (...request) => {
      activations++;
      return activate(...request);
    };
    for (let change = 0; change < changes; change++) {
      await rig.advance((minutes * 60_000) / changes);
      await rig.put({ '/d': `change ${change}` });
      await failuresOfWait(rig);
    }
    expect([activations, rig.service.reloads - reloads]).toEqual([changes, changes]);
    expect(rig.ran.length - changes).toBeGreaterThan(0);
    expect(rig.ran.length - changes).toBeLessThanOrEqual(minutes * broken.length);
  });
});

test('a wait brings forward the retry of a main file that has failed its check before the swap', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
  rig.template('a', '$/a');
  await rig.start(resource('a', { ...WEB, checkCmd: 'check {{.src}}', combinedVerifyCmd: 'verify' }));
  rig.onRun = () => 1;
  await rig.put({ '/a': '2' });
  expect(await failuresOfWait(rig)).toBe(1);
  rig.onRun = () => 0;
  expect(await failuresOfWait(rig)).toBe(0);
  expect(rig.service.running?.a).toBe('2');
});

test('a shutdown ends a wait that is still looking for ended causes', async () => {
  const rig = await sites();
  const look = vi.spyOn(Controller.prototype, 'retryFailures').mockReturnValue(new Promise(() => {}));
  onTestFinished(() => look.mockRestore());
  const ended = vi.fn();
  void rig.renderer.wait(rig.source.revision, 60_000, { includesEarlier: true }).then(ended);
  await expect.poll(() => look).toHaveBeenCalled();
  await rig.renderer.shutdown();
  await expect.poll(() => ended).toHaveBeenCalled();
});
