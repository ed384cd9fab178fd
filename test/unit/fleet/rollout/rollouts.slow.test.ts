import { describe, expect, test } from 'vitest';
import { blankRecord, ROLLOUTS_PREFIX } from '../../../../src/fleet/rollout/record.ts';
import { watchedSubtrees } from '../../../../src/render/confdir/index.ts';
import { ANY, reasonPattern } from '../../../support/reasons.ts';
import { resource } from '../../render/scenarios/support/rig.ts';
import { HEALTHY_FOR_MS, renderingFleet, WEB } from './rendering-fleet.ts';

type Fleet = Awaited<ReturnType<typeof renderingFleet>>;

const ABC = ['a', 'b', 'c'];
const UP_TO_DATE = ABC.map(() => 'up_to_date');
const GOOD = { x: '$/x ?/more' };
const BAD = { x: 'bad $/x' };

const FOR_EACH = { glob: '/sites/*', root: '/sites', subtrees: ['/sites/{{name}}'], prune: true };

/** Hosts with a file for each site. */
function sites(template: string, subtrees = FOR_EACH.subtrees) {
  const forEach = { ...FOR_EACH, subtrees };
  const site = resource('site', {
    ...WEB,
    dest: '/out/{{name}}',
    subtrees: watchedSubtrees(forEach),
    forEach,
  });
  return { templates: { site: template }, resources: [site] };
}

/** A fleet in which the value `bad` has failed on a. */
async function halted(names = ABC) {
  const fleet = await renderingFleet(names);
  await fleet.change({ '/x': 'bad' });
  expect(await fleet.state()).toBe('halted');
  return fleet;
}

describe('the order', () => {
  test('is that of the names, with numbers in numeric order, for each change', async () => {
    const fleet = await renderingFleet(['web10', 'web2', 'db', 'web1']);
    for (const value of ['2', '3']) {
      await fleet.change({ '/x': value });
      expect(fleet.triedBy(`x=${value}`)).toEqual(['db', 'web1', 'web2', 'web10']);
    }
  });

  test('lets no host be overtaken twice under steady changes', async () => {
    const fleet = await renderingFleet([...ABC, 'd']);
    for (let value = 2; value < 30; value++) {
      await fleet.put({ '/x': String(value) });
      await fleet.clock.advance(0.7 * HEALTHY_FOR_MS);
    }
    expect(fleet.triedBy('x=').slice(0, 12).join('')).toBe('abcdabcdabcd');
  });

  test('a host whose change is undone leaves the queue', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    await fleet.put({ '/x': '1' });
    await fleet.clock.advance(3 * HEALTHY_FOR_MS);
    expect(fleet.triedBy('x=')).toEqual(['a', 'a']);
    expect(fleet.states()).toEqual(UP_TO_DATE);
  });
});

describe('a value that has halted the rollout', () => {
  test('fails a wait on every host as soon as it has failed on one', async () => {
    const fleet = await renderingFleet(ABC);
    const revision = await fleet.put({ '/x': 'bad' });
    const waits = Promise.all(
      ABC.map((name) => fleet.host(name).rig.renderer.wait(revision, 2 * HEALTHY_FOR_MS)),
    );
    expect(await fleet.clock.until(waits)).toMatchObject(
      ABC.map(() => ({ timedOut: false, problems: [{}] })),
    );
    expect(fleet.states()).toEqual(['failed', 'blocked', 'blocked']);
  });

  test.each([
    ['of the same file', { '/more': '2' }],
    ['of another file, which passes on the failed host', { '/y': '2' }],
  ])('reaches no further host along with a key %s', async (_which, keys) => {
    const fleet = await halted();
    await fleet.change(keys);
    expect(new Set(fleet.triedBy('x='))).toEqual(new Set(['a']));
    expect(fleet.states()).toEqual(['failed', 'blocked', 'blocked']);
  });

  test('reaches no further host after a change for another role', async () => {
    const fleet = await renderingFleet(['a', 'b']);
    await fleet.add('other', { templates: { x: '?/other', y: '$/y' } });
    await fleet.change({ '/x': 'bad' });
    await fleet.change({ '/other': '2' });
    expect(fleet.triedBy('bad')).toEqual(['a']);
    expect(fleet.states()).toEqual(['failed', 'blocked', 'blocked']);
  });

  test('is followed by its correction, first on the failed host, while waits on the others go on', async () => {
    const fleet = await renderingFleet(ABC);
    fleet.host('b').rig.service.refuses = ({ x }) => x?.startsWith('2') === true;
    await fleet.change({ '/x': '2' });
    expect(fleet.files()).toEqual(['2', '1', '1']);
    const revision = await fleet.put({ '/x': '3' });
    const waits = Promise.all(ABC.map((name) => fleet.host(name).rig.renderer.wait(revision, 60_000)));
    expect(await fleet.clock.until(waits)).toMatchObject(ABC.map(() => ({ timedOut: false, problems: [] })));
    expect(fleet.triedBy('x=3')).toEqual(['b', 'a', 'c']);
  });

  test('no longer halts it once it is undone, also if the failed host was down then', async () => {
    const fleet = await halted();
    await fleet.change({ '/x': '1' });
    expect([await fleet.state(), fleet.states()]).toEqual(['running', UP_TO_DATE]);
    await fleet.change({ '/x': 'bad' });
    await fleet.restart('a', () => fleet.change({ '/x': '1' }));
    await fleet.finish();
    expect([await fleet.state(), fleet.states()]).toEqual(['running', UP_TO_DATE]);
  });

  test('still halts it after a restart of every host', async () => {
    const fleet = await halted();
    for (const name of ABC) await fleet.restart(name);
    await fleet.finish();
    expect(new Set(fleet.triedBy('bad'))).toEqual(new Set(['a']));
    expect(fleet.states()).toEqual(['failed', 'blocked', 'blocked']);
  });

  test("doesn't reach a host that lags, and gets it only after it was undone", async () => {
    const fleet = await renderingFleet(ABC);
    fleet.host('c').isLagging = true;
    const revision = await fleet.change({ '/x': 'bad' });
    await fleet.change({ '/x': '1' });
    fleet.host('c').catchUp(revision);
    await fleet.finish();
    expect(fleet.host('c').rig.status('x').waiting).toBe('a newer change is on its way');
    expect(fleet.triedBy('bad')).toEqual(['a']);
  });

  test("doesn't reach a host whose template lacks the correction that has ended the halt", async () => {
    const fleet = await halted();
    await fleet.deploy({ x: 'fixed' }, ['a', 'b']);
    await fleet.finish();
    expect(fleet.files()).toEqual(['fixed', 'fixed', '1']);
    expect(fleet.host('c').rig.status('x').lastError).toContain('deploy the templates and conf.d that a has');
    expect(fleet.triedBy('bad')).toEqual(['a']);
  });

  test('goes on to the next host after a resume', async () => {
    const fleet = await renderingFleet(ABC);
    for (const name of ['b', 'c']) fleet.host(name).rig.service.refuses = () => false;
    await fleet.change({ '/x': 'bad' });
    await fleet.control('resume');
    await fleet.finish();
    expect(fleet.files()).toEqual(['1', 'bad', 'bad']);
  });

  test('halts it until it passes if it is only unverified, although the file is up to date', async () => {
    const fleet = await renderingFleet(ABC);
    const { rig } = fleet.host('a');
    rig.service.status = 'shows nothing';
    await fleet.change({ '/x': '2' });
    await fleet.clock.until(rig.renderer.resync());
    await fleet.finish();
    expect(fleet.files()).toEqual(['2', '1', '1']);
    rig.service.status = 'runs';
    await fleet.change({ '/x': '3' });
    expect(fleet.files()).toEqual(['3', '3', '3']);
  });
});

test('a halt lasts while the host where it has failed waits with the change that replaces it', async () => {
  const fleet = await halted();
  await fleet.put({ '/x': '1', '/y': 'bad' });
  await fleet.clock.advance(100);
  expect(await fleet.state()).toBe('halted');
  expect((await fleet.add('d')).out('y')).toBe('1');
  await fleet.finish();
  expect(new Set(fleet.triedBy('bad'))).toEqual(new Set(['a']));
});

test('the `keys` of a for_each that have halted the rollout reach no further host while they are undone', async () => {
  const [good, bad] = [sites('#NAME */wrong'), sites('#NAME */wrong', ['/sites/{{name}}', '/wrong'])];
  const fleet = await renderingFleet(ABC, good);
  await fleet.change({ '/wrong': 'bad' });
  for (const name of ABC) await fleet.host(name).deploy({}, bad.resources);
  for (const name of ABC) fleet.host(name).source.sendSnapshot();
  await fleet.finish();
  await fleet.host('a').deploy({}, good.resources);
  fleet.host('a').source.sendSnapshot();
  await fleet.finish();
  expect(await fleet.state()).toBe('running');
  expect(new Set(fleet.triedBy('bad'))).toEqual(new Set(['a']));
});

describe('a run that takes no slot', () => {
  test('renders the last good revision once, and the daemon that follows is blocked', async () => {
    const fleet = await halted();
    const pod = fleet.unstarted('d', { isStopped: true });
    for (const strict of [false, false, true]) {
      expect(await pod.runOnce(strict)).toMatchObject({ ok: !strict, files: [{ state: 'Blocked' }, {}] });
      expect(pod.rig.out('x')).toBe('1 default');
    }
    await fleet.clock.until(pod.start());
    expect([pod.rig.out('x'), pod.rig.status('x').state]).toEqual(['1 default', 'blocked']);
  });

  test("fails with the way out if it can't render that", async () => {
    const fleet = await halted();
    await fleet.compact();
    const pod = fleet.unstarted('d');
    expect([(await pod.runOnce()).ok, pod.rig.out('x')]).toEqual([false, undefined]);
    expect(pod.rig.log).toContainEqual(expect.stringContaining('undo or correct the change'));
  });

  test('renders the newest keys, and writes no key, if nothing has failed', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.change({ '/x': '2' });
    const pod = fleet.unstarted('d');
    const before = await fleet.put({ '/unread': '1' });
    expect([(await pod.runOnce()).ok, pod.rig.out('x')]).toEqual([true, '2 default']);
    expect(await fleet.put({ '/unread': '2' })).toBe(before + 1);
  });

  test('with --sync-only is blocked, also where the change has failed, and goes on after the halt', async () => {
    const fleet = await halted();
    await fleet.add('d', { syncOnly: true });
    await fleet.restart('a', undefined, { syncOnly: true });
    await fleet.finish();
    expect([await fleet.state(), fleet.files()]).toEqual(['halted', ['1', '1', '1', '1']]);
    await fleet.restart('a');
    await fleet.change({ '/x': '2' });
    expect(fleet.files()).toEqual(['2', '2', '2', '2']);
  });
});

describe('a template that has halted the rollout', () => {
  test.each([
    ['undone', GOOD, '1'],
    ['corrected', { x: 'fixed' }, 'fixed'],
  ])('reaches no further host while it is being %s host by host', async (_how, templates, text) => {
    const fleet = await renderingFleet(ABC);
    await fleet.deploy(BAD);
    await fleet.finish();
    for (const name of ABC) {
      await fleet.deploy(templates, [name]);
      await fleet.finish();
    }
    expect(fleet.triedBy('bad')).toEqual(['a']);
    expect([fleet.files(), fleet.states()]).toEqual([[text, text, text], UP_TO_DATE]);
  });

  test('may be deployed again, and goes on once it has passed on the same host', async () => {
    const fleet = await renderingFleet(ABC);
    for (const templates of [BAD, GOOD]) {
      await fleet.deploy(templates);
      await fleet.finish();
    }
    for (const name of ABC) fleet.host(name).rig.service.refuses = () => false;
    await fleet.deploy(BAD);
    await fleet.finish();
    expect(fleet.files()).toEqual(['bad', 'bad', 'bad']);
  });
});

describe('a service that is stopped in its turn', () => {
  /** Has the service of a host go down after it has accepted its next files. */
  function stopInTurn(fleet: Fleet, name: string, stop: 'clean' | 'unclear'): void {
    const { service } = fleet.host(name).rig;
    const apply = service.apply.bind(service);
    service.apply = async (...args) => {
      const result = await apply(...args);
      if (result.status === 'rejected') return result;
      service.apply = apply;
      service.status = 'is stopped';
      return { ...result, status: 'stopped', stop };
    };
  }

  test('passes the turn on if its host is ephemeral, once for each change', async () => {
    const fleet = await renderingFleet([...ABC, 'd'], { isEphemeral: true });
    stopInTurn(fleet, 'a', 'clean');
    await fleet.change({ '/x': '2' });
    expect([await fleet.state(), fleet.files()]).toEqual(['running', ['2', '2', '2', '2']]);
    stopInTurn(fleet, 'b', 'clean');
    stopInTurn(fleet, 'c', 'clean');
    await fleet.change({ '/x': '3' });
    expect([await fleet.state(), fleet.triedBy('x=3')]).toEqual(['halted', ['b', 'c']]);
  });

  test.each([
    ['its host is not ephemeral', false, 'clean'],
    ['the stop is not known to be clean', true, 'unclear'],
  ] as const)('halts the rollout if %s', async (_name, isEphemeral, stop) => {
    const fleet = await renderingFleet(ABC, { isEphemeral });
    stopInTurn(fleet, 'a', stop);
    await fleet.change({ '/x': '2' });
    expect([await fleet.state(), fleet.files()]).toEqual(['halted', ['2', '1', '1']]);
  });

  test('halts the rollout if the stop comes during the rollback of the change', async () => {
    const fleet = await renderingFleet(ABC, { isEphemeral: true });
    stopInTurn(fleet, 'a', 'clean');
    await fleet.change({ '/x': 'bad' });
    expect([await fleet.state(), fleet.triedBy('x=bad')]).toEqual(['halted', ['a']]);
  });

  test('has not tested the correction that would end a halt', async () => {
    const resources = [resource('x', { ...WEB, verifyCmd: 'verify' })];
    const fleet = await renderingFleet(ABC, { resources, isEphemeral: true });
    const { rig } = fleet.host('a');
    rig.onRun = () => (rig.out('x')?.includes('bad') ? 1 : 0);
    await fleet.change({ '/x': 'bad' });
    stopInTurn(fleet, 'a', 'clean');
    await fleet.change({ '/x': '2' });
    await fleet.restart('a');
    await fleet.finish();
    expect([await fleet.state(), fleet.files()]).toEqual(['halted', ['2', '1', '1']]);
  });
});

describe('a host whose service is stopped', () => {
  async function withStopped(...names: readonly string[]) {
    const fleet = await renderingFleet(ABC);
    for (const name of names) fleet.host(name).rig.service.status = 'is stopped';
    return fleet;
  }

  test("comes last, and so doesn't get a change that fails", async () => {
    const fleet = await withStopped('a', 'b');
    await fleet.change({ '/x': '2' });
    expect(fleet.triedBy('x=2')).toEqual(['c', 'a', 'b']);
    await fleet.change({ '/x': 'bad' });
    expect([fleet.files(), fleet.states()]).toEqual([
      ['2', '2', '2'],
      ['blocked', 'blocked', 'failed'],
    ]);
  });

  test("doesn't get a newer change in the turn that it has waited for with an older one", async () => {
    const fleet = await withStopped('a', 'b');
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    await fleet.change({ '/x': 'bad' });
    expect(fleet.triedBy('bad')).toEqual(['c']);
  });

  test('gets the change if no host can test it', async () => {
    const fleet = await withStopped(...ABC);
    await fleet.change({ '/x': '2' });
    expect(fleet.files()).toEqual(['2', '2', '2']);
  });

  test('ends a halt that its own check has caused by passing that check', async () => {
    const resources = [resource('x', { ...WEB, verifyCmd: 'verify' })];
    const fleet = await renderingFleet(ABC, { resources, isStopped: true });
    const { rig } = fleet.host('a');
    rig.onRun = () => (rig.out('x')?.includes('bad') ? 1 : 0);
    await fleet.change({ '/x': 'bad' });
    expect(fleet.states()).toEqual(['failed', 'blocked', 'blocked']);
    await fleet.change({ '/x': '2' });
    expect(fleet.files()).toEqual(['2', '2', '2']);
  });

  test("doesn't end a halt that its service has caused", async () => {
    const fleet = await halted();
    fleet.host('a').rig.service.status = 'is stopped';
    await fleet.change({ '/more': '2' });
    expect(fleet.files()).toEqual(['1', '1', '1']);
    const { rig } = fleet.host('a');
    expect(rig.status('x').lastError).toMatch(
      reasonPattern({
        code: 'ServiceRejected',
        service: 'web',
        detail: ANY,
        output: ANY,
        rolledBack: true,
        awaitsStart: true,
      }),
    );
    rig.renderer.controls.retry('/out/x');
    await fleet.clock.advance(HEALTHY_FOR_MS);
    expect(fleet.files()).toEqual(['1', '1', '1']);
    expect(rig.status('x').lastError).toContain("it can't test the change: start it");
  });
});

describe('a new host', () => {
  test.each([false, true])(
    'renders the last good revision, and is blocked (stopped: %s)',
    async (isStopped) => {
      const fleet = await renderingFleet(ABC);
      await fleet.change({ '/x': '2', '/y': '2' });
      const revision = await fleet.change({ '/x': 'bad' });
      const rig = await fleet.add('d', { isStopped });
      expect([rig.out('x'), rig.out('y')]).toEqual(['2 default', '2']);
      expect([rig.status('x').state, rig.status('y').state]).toEqual(['blocked', 'up_to_date']);
      expect(await fleet.clock.until(rig.renderer.wait(revision, 1_000))).toMatchObject({ problems: [{}] });
      await fleet.change({ '/x': '3' });
      expect(fleet.files()).toEqual(['3', '3', '3', '3']);
      expect(fleet.triedBy('bad')).toEqual(['a']);
    },
  );

  test('takes for good what the failed host runs, not what has passed on another one', async () => {
    const fleet = await renderingFleet(ABC);
    fleet.host('a').rig.service.refuses = () => false;
    await fleet.put({ '/x': 'bad' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    await fleet.change({ '/more': '2' });
    expect((await fleet.add('d')).out('x')).toBe('1 default');
  });

  test("doesn't take a change that is being tested, but one that has passed", async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    expect((await fleet.add('d', { isStopped: true })).out('x')).toBe('1 default');
    await fleet.clock.advance(HEALTHY_FOR_MS);
    expect((await fleet.add('e', { isStopped: true })).out('x')).toBe('2 default');
  });

  test.each([
    ['keys', { resources: [resource('x', { ...WEB, prefix: '/db', subtrees: ['/db'] })], templates: GOOD }],
    ['templates', { resources: [resource('x', WEB)], templates: { x: '$/db/x' } }],
  ])("doesn't take a change because a role with other %s has passed a later one", async (_what, role) => {
    const fleet = await renderingFleet(['a'], { resources: [resource('x', WEB)] });
    await fleet.put({ '/db/x': '1' });
    await fleet.add('db1', role);
    await fleet.put({ '/db/x': 'bad' });
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(1.75 * HEALTHY_FOR_MS);
    expect(fleet.triedBy('x=')).toEqual(['db1', 'a', 'db1']);
    await fleet.add('db2', { ...role, isStopped: true });
    await fleet.finish();
    expect(fleet.triedBy('bad')).toEqual(['db1']);
  });

  test('is blocked if it has the template that has failed, and not if it has the good one', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.deploy(BAD);
    await fleet.finish();
    const rig = await fleet.add('d', { templates: { ...BAD, y: '$/y' } });
    expect([rig.out('x'), rig.status('x').lastError]).toEqual([
      undefined,
      expect.stringContaining("aren't the last good"),
    ]);
    expect((await fleet.add('e')).status('x').state).toBe('up_to_date');
  });

  test('is blocked if it has the definition that has failed', async () => {
    const fleet = await renderingFleet(['a']);
    const resources = [resource('x', { ...WEB, mode: 0o600 }), resource('y', WEB)];
    const { service } = fleet.host('a').rig;
    service.refuses = () => service.applied.at(-1)?.startsWith('change') === true;
    await fleet.host('a').deploy({}, resources);
    await fleet.finish();
    expect((await fleet.add('d', { resources })).out('x')).toBeUndefined();
  });

  test('is blocked if the last good revision is compacted', async () => {
    const fleet = await halted();
    await fleet.compact();
    const rig = await fleet.add('d');
    expect([rig.out('x'), rig.status('x').lastError]).toEqual([
      undefined,
      expect.stringMatching(/last good revision \d+ .*compacted.*undo or correct the change/),
    ]);
    await fleet.change({ '/x': '1' });
    expect(rig.out('x')).toBe('1 default');
  });

  test('renders the keys from before a pause', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.change({ '/x': '2' });
    await fleet.control('pause');
    await fleet.change({ '/x': '3' });
    await fleet.add('d');
    expect([fleet.files(), fleet.states()]).toEqual([
      ['2', '2', '2', '2'],
      ['paused', 'paused', 'paused', 'paused'],
    ]);
  });

  describe('with a for_each', () => {
    const forEach = {
      glob: '/sites/*',
      root: '/sites',
      subtrees: ['/sites'],
      prune: true,
      mayBeEmptied: false,
    };
    const options = {
      templates: { site: '#NAME */sites/*' },
      resources: [resource('site', { ...WEB, dest: '/out/{{name}}', subtrees: ['/sites'], forEach })],
    };

    test('leaves out the item that has failed, whose deletion ends the halt', async () => {
      const fleet = await renderingFleet(ABC, options);
      await fleet.change({ '/sites/new': 'bad' });
      const rig = await fleet.add('d');
      expect([rig.out('one'), rig.out('new')]).toEqual(['one 1,1', undefined]);
      await fleet.change({ '/sites/new': null });
      expect(await fleet.state()).toBe('running');
    });

    test('is blocked if an item has been deleted since', async () => {
      const fleet = await renderingFleet(ABC, options);
      await fleet.change({ '/sites/one': 'bad', '/sites/two': null });
      const rig = await fleet.add('d');
      expect(rig.out('one')).toBeUndefined();
      expect(rig.statuses()[0]?.lastError).toContain('an item of site has been deleted since');
    });
  });
});

describe('an operator', () => {
  test.each([
    ['keys', (fleet: Awaited<ReturnType<typeof halted>>) => fleet.put({ '/x': '3' })],
    ['templates', (fleet: Awaited<ReturnType<typeof halted>>) => fleet.deploy({ x: '3' })],
  ])('lets all hosts apply one change of %s at once, and no later one', async (_kind, change) => {
    const fleet = await renderingFleet(ABC);
    await fleet.change({ '/x': '2' });
    await fleet.control('pause');
    await change(fleet);
    await fleet.finish();
    await fleet.control('now');
    await fleet.clock.advance(HEALTHY_FOR_MS / 2);
    expect(fleet.files()).toEqual(['3', '3', '3']);
    await fleet.finish();
    await fleet.deploy(BAD);
    await fleet.finish();
    expect(fleet.triedBy('bad')).toEqual(['a']);
  });

  test("doesn't hurry a key that is put after `now`", async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.change({ '/x': '2' });
    await fleet.control('now');
    await fleet.change({ '/x': 'bad' });
    expect(fleet.triedBy('bad')).toEqual(['a']);
  });

  test.each([
    ['comes', { '/sites/new': '1' }],
    ['goes', { '/sites/two': null }],
  ])(
    "doesn't hurry an item that %s after `now`, although its file reads none of its keys",
    async (_how, keys) => {
      const fleet = await renderingFleet(ABC, sites('#NAME $/x', ['/x']));
      await fleet.put({ '/x': '2' });
      await fleet.clock.advance(HEALTHY_FOR_MS);
      await fleet.control('now');
      await fleet.finish();
      fleet.tried.length = 0;
      await fleet.put(keys);
      await fleet.clock.advance(HEALTHY_FOR_MS);
      expect(fleet.triedBy('')).toEqual(['a']);
    },
  );

  test("aborts a change, which then doesn't go on along with another one", async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    await fleet.control('abort');
    await fleet.change({ '/more': '2' });
    expect([fleet.files(), fleet.states()]).toEqual([
      ['2', '1', '1'],
      ['blocked', 'blocked', 'blocked'],
    ]);
    await fleet.control('resume');
    await fleet.finish();
    expect(fleet.states()).toEqual(UP_TO_DATE);
  });

  test('has a pause last beyond a failure and its end', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': 'bad' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    await fleet.control('pause');
    await fleet.finish();
    await fleet.change({ '/x': '1' });
    expect(await fleet.state()).toBe('paused');
  });
});

describe('bad input', () => {
  const key = `${ROLLOUTS_PREFIX}web`;
  const open = { ...blankRecord('1'), phase: { state: 'open' } };

  test.each([
    ['is malformed', key, '{"revision":1}', 1],
    [
      'names a revision that the store has never had',
      key,
      JSON.stringify({ ...open, revision: 1_000_000 }),
      1,
    ],
    ['is of another cluster', key, JSON.stringify({ ...open, revision: 3 }), 0],
    ['is a copy of a slot', `${key}/slots/0`, JSON.stringify({ host: 'z', service: '', canTest: true }), 1],
    ['is a copy of an entry of the queue', `${key}/waiting/z`, '', 1],
  ])('a key that %s neither stops a rollout nor switches it off', async (_what, name, value, warnings) => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': 'bad' });
    await fleet.change({ [name]: value });
    expect(fleet.triedBy('bad')).toEqual(['a']);
    expect(Math.min(1, fleet.warnings.filter((text) => text.startsWith(`${name} is ignored`)).length)).toBe(
      warnings,
    );
    await fleet.change({ '/x': '2' });
    expect(fleet.files()).toEqual(['2', '2', '2']);
  });

  test('a host that returns after a compaction catches up', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.restart('c', async () => {
      await fleet.change({ '/x': '2' });
      await fleet.put({ '/unread': '1' });
      await fleet.compact();
    });
    await fleet.finish();
    expect(fleet.files()).toEqual(['2', '2', '2']);
  });

  test('a host that is cut off while it waits delays the others only briefly, and catches up', async () => {
    const fleet = await renderingFleet(ABC);
    await fleet.put({ '/x': '2' });
    await fleet.clock.advance(HEALTHY_FOR_MS);
    fleet.host('b').connection.cut();
    await fleet.finish();
    expect(fleet.files()).toEqual(['2', '1', '2']);
    expect(fleet.host('b').rig.status('x').waiting).toContain("can't request a rollout slot");
    fleet.host('b').connection.restore();
    await fleet.finish();
    expect(fleet.states()).toEqual(UP_TO_DATE);
  });
});
