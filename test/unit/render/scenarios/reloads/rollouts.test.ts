import { expect, test, vi } from 'vitest';
import { LayeredSource } from '../../../../../src/backends/layered/source.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type {
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotRequest,
} from '../../../../../src/render/reconcile/rollout/rollout-slots.ts';
import { reasonText } from '../../../../support/reasons.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

const WEB: Partial<Resource> = {
  service: SPEC,
  rollout: { name: 'web', parallel: 1, healthyForMs: 0 },
};
const GO: SlotDecision = { status: 'granted' };
const WAIT: SlotDecision = { status: 'pending', reason: 'waits until m1 has changed', retryMs: 1_000 };

/** Answers as the test wants, and records how each turn has ended. */
class FakeSlots implements RolloutSlots {
  answer: SlotDecision = GO;
  readonly asked: SlotRequest[] = [];
  readonly ended: string[] = [];

  free: (rollout: string) => void = () => {};

  onAvailable(listener: (rollout: string) => void): void {
    this.free = listener;
  }

  acquire(request: SlotRequest): Promise<SlotDecision> {
    this.asked.push(request);
    return Promise.resolve(this.answer);
  }

  report({ outcome }: RolloutReport): Promise<void> {
    if (outcome !== undefined) this.ended.push(outcome.type === 'failed' ? outcome.reason : outcome.type);
    return Promise.resolve();
  }
}

async function started(slots: FakeSlots, options: ConstructorParameters<typeof Rig>[0] = {}): Promise<Rig> {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }), ...options, slots });
  rig.template('x', '$/a').template('y', '$/b');
  await rig.start(resource('x', WEB), resource('y', WEB));
  // The first files are no change.
  if (options.files === undefined) slots.ended.length = 0;
  return rig;
}

test('a change that is undone while its host waits leaves no warning', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  slots.answer = WAIT;
  await rig.put({ '/a': '2' });
  expect(rig.status('x').waiting).toBe('waits until m1 has changed');
  expect(rig.out('x')).toBe('1');
  await rig.put({ '/a': '1' });
  expect(rig.status('x')).toMatchObject({ state: 'up_to_date', waiting: '', warning: '' });
});

test('an unverified change stays in place, and halts the rollout', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  rig.service.status = 'shows nothing';
  await rig.put({ '/a': '2' });
  expect(rig.out('x')).toBe('2');
  expect(slots.ended).toEqual(['/out/x: unverified: web: nothing to see']);
  // The warning that remains on the first file says nothing about a later change of another one.
  rig.service.status = 'runs';
  await rig.put({ '/b': '2' });
  expect(slots.ended.slice(1)).toEqual(['passed']);
});

test.each([
  ['error in /out/y:1', [['/b'], ['/a', '/b']]],
  ['error', [['/a', '/b']]],
])('a batch that fails with "%s" advises the rollbacks %j', async (output, expected) => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const report = vi.spyOn(slots, 'report');
  const apply = rig.service.apply.bind(rig.service);
  rig.service.apply = async (...args) => ({ ...(await apply(...args)), output });
  await rig.put({ '/a': '2', '/b': 'bad' });
  const [outcome] = report.mock.calls.flatMap(([{ outcome }]) => outcome ?? []);
  expect(outcome).toMatchObject({ undos: expected.map((keys) => ({ keys })) });
});

test('a change that is not in effect halts the rollout', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  rig.service.status = 'needs a restart';
  await rig.put({ '/a': '2' });
  expect(slots.ended).toEqual([
    expect.stringContaining(`/out/x: ${reasonText({ code: 'RestartRequired', service: 'web', detail: '' })}`),
  ]);
});

test('a file that was blocked says that it waits for a slot, and no longer when it has it', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  slots.answer = {
    status: 'blocked',
    reason: { code: 'RolloutHalted', rollout: 'web', host: 'm1', detail: '' },
    retryMs: 1_000,
  };
  await rig.put({ '/a': '2' });
  slots.answer = WAIT;
  await rig.advance(1_000);
  expect(rig.status('x')).toMatchObject({ state: 'pending', lastError: '', waiting: WAIT.reason });
  slots.answer = GO;
  let during = '';
  rig.service.during = async () => {
    during = rig.status('x').waiting;
  };
  await rig.advance(1_000);
  expect([during, rig.status('x').waiting]).toEqual(['is being rendered, checked or reloaded', '']);
});

test('a file that waits has the revision before its change, so nobody waits for it because of an earlier one', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const earlier = await rig.put({ '/b': '2' });
  slots.answer = WAIT;
  await rig.put({ '/a': '2' });
  await rig.put({ '/a': '3' });
  expect(rig.status('x').appliedRevision).toBe(earlier);
});

test.each([
  ['waits until its keys are quiet (wait)', { wait: { minMs: 1_000, maxMs: 5_000 } }],
  ['waits for min_reload_interval', { reloadCmd: 'reload', minReloadIntervalMs: 60_000 }],
  ['waits for min_reload_interval', { service: SPEC, minReloadIntervalMs: 60_000 }],
])('without a rollout, a file says what it waits for too: %s', async (waiting, settings) => {
  const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
    .template('x', '$/a')
    .start(resource('x', settings));
  await rig.put({ '/a': '2' });
  expect(rig.status('x')).toMatchObject({ state: 'pending', waiting });
  expect(rig.events.filter(({ type }) => type === 'pending' || type === 'processed').at(-1)).toEqual({
    type: 'pending',
  });
});

test("a file that was rejected before doesn't halt the rollout of another one", async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  await rig.put({ '/b': 'bad' });
  expect(slots.ended).toEqual([expect.stringContaining('/out/y: ')]);
  // Both are due, but only one of them changes.
  await rig.put({ '/a': '2', '/b': 'bad' });
  expect(rig.out('x')).toBe('2');
  expect(slots.ended.slice(1)).toEqual(['passed']);
});

test("confetd ends while it has a slot: it remains this host's slot, and the next start says how it has ended", async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  let begun = (): void => {};
  const reloading = new Promise<void>((resolve) => (begun = resolve));
  rig.service.during = (signal) => {
    begun();
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
  };
  rig.source.put({ '/a': 'bad' });
  await reloading;
  const stopped = rig.renderer.shutdown(0);
  rig.clock.advance(1);
  await stopped;
  expect(slots.ended).toEqual([]);

  rig.service.during = () => {};
  const { source, service } = rig;
  const again = await started(slots, { source, service, files: rig.files.reboot('all') });
  expect(again.out('x')).toBe('1');
  expect(slots.ended).toEqual([expect.stringContaining('/out/x: ')]);
});

test('confetd ends while it has a slot, and the service rejects the file before there are keys again', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  rig.files.fail = (step) => {
    if (step === 'apply') rig.files.crashAt = 0;
    return undefined;
  };
  rig.source.put({ '/a': 'bad' });
  await rig.files.crashed;
  const again = new Rig({ service: rig.service, files: rig.files.reboot('all'), slots });
  await again.renderer.start();
  await again.configure(resource('x', WEB), resource('y', WEB));
  await again.renderer.idle();
  expect(again.out('x')).toBe('1');
  expect(slots.ended).toEqual([expect.stringContaining('/out/x: ')]);
});

test('a further file of a service that is in use waits as well', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  expect(slots.asked).toMatchObject([{ isNew: true, isInUse: false }]);
  slots.answer = WAIT;
  rig.template('z', '$/b');
  await rig.configure(resource('x', WEB), resource('y', WEB), resource('z', WEB));
  await rig.renderer.idle();
  expect(rig.out('z')).toBeUndefined();
  expect(slots.asked.at(-1)).toMatchObject({ isNew: false, isInUse: true });
  slots.answer = GO;
  await rig.advance(1_000);
  expect(rig.out('z')).toBe('1');
});

test('confetd stops without an answer from the other hosts', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const asked = new Promise<void>((resolve) => {
    slots.acquire = () => {
      resolve();
      return new Promise(() => {});
    };
  });
  rig.source.put({ '/a': '2' });
  await asked;
  await rig.renderer.shutdown();
  expect(rig.out('x')).toBe('1');
});

test('a host that hung while it had a slot leaves its files as they are, and asks again', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const ask = slots.acquire.bind(slots);
  slots.acquire = (request) => {
    // By now, the others may no longer wait for this host.
    rig.clock.advance(request.limitMs);
    slots.acquire = ask;
    return slots.acquire(request);
  };
  await rig.put({ '/a': '2' });
  expect(rig.out('x')).toBe('1');
  expect(slots.ended).toEqual(['unchanged']);
  await rig.advance(2_000);
  expect(rig.out('x')).toBe('2');
  expect(slots.ended).toEqual(['unchanged', 'passed']);
});

test('after a restart, a pending change has the revision of its key', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  await rig.renderer.shutdown();
  const { source, service } = rig;
  source.put({ '/a': '2' });
  const revision = source.revision;
  source.put({ '/other': '1' });
  slots.answer = WAIT;
  await started(slots, { source, service, files: rig.files.reboot('all') });
  expect(slots.asked.at(-1)).toMatchObject({ revision, observedRevision: revision + 1 });
});

test("a change that arrives after the files were made hasn't been seen", async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const other = (): void => {
    rig.files.fail = () => undefined;
    rig.source.put({ '/other': '1' });
  };
  rig.files.fail = (step) => {
    if (step === 'read') other();
    return undefined;
  };
  const revision = await rig.put({ '/a': '2' });
  expect(rig.source.revision).toBe(revision + 1);
  expect(slots.asked.at(-1)).toMatchObject({ revision, observedRevision: revision });
});

test('a host that is notified of a free slot asks for it immediately', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  slots.answer = { ...WAIT, retryMs: 60_000 };
  await rig.put({ '/a': '2' });
  slots.answer = GO;
  slots.free('other');
  await rig.renderer.idle();
  expect(rig.out('x')).toBe('1');
  slots.free('web');
  await rig.renderer.idle();
  expect(rig.out('x')).toBe('2');
});

test("a notification that arrives before the denial has been recorded isn't lost", async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const ask = slots.acquire.bind(slots);
  slots.acquire = () => {
    slots.acquire = ask;
    slots.free('web');
    return Promise.resolve({ ...WAIT, retryMs: 60_000 });
  };
  await rig.put({ '/a': '2' });
  expect(rig.out('x')).toBe('2');
});

test('says which keys the files are made from, and since when it knows their changes', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  const since = rig.source.revision;
  await rig.put({ '/a': '2' });
  expect(slots.asked.at(-1)).toMatchObject({
    watchedSince: since,
    observedRevision: since + 1,
    subtrees: [''],
    hasKeyChange: true,
  });
  rig.template('x', 'new $/a');
  await rig.configure(resource('x', { ...WEB, mode: 0o600 }), resource('y', WEB));
  await rig.renderer.idle();
  expect(slots.asked.at(-1)).toMatchObject({ hasKeyChange: false });
});

test('a change that fails halts the rollout, even though it is then tried with a file that has failed before', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  await rig.put({ '/a': 'bad' });
  rig.service.during = () => {
    slots.answer = WAIT;
  };
  await rig.put({ '/b': 'bad too' });
  expect(slots.ended.slice(1)).toEqual([expect.stringContaining('/out/y: web rejected')]);
});

test('the renderer is ready although a file waits for its slot', async () => {
  const slots = new FakeSlots();
  const { source, service, files } = await started(slots);
  slots.answer = WAIT;
  const again = await started(slots, {
    source: sourceOf({ '/a': '2', '/b': '1' }, source.revision + 1),
    service,
    files: files.reboot('all'),
  });
  expect(again.events.map(({ type }) => type)).toContain('ready');
});

// The store counts its keys too. If the numbers differ, a host waits forever, or replaces a rollout that was halted.
test('a request counts the keys of the store, not those of other layers', async () => {
  const defaults = Object.assign(sourceOf({ '/a': '0', '/c': '0' }), { origin: 'file:a' });
  const store = sourceOf({ '/a': '1', '/b': '1' });
  const source = Object.assign(new LayeredSource([defaults, store], store), {
    sendSnapshot() {
      for (const layer of [defaults, store]) {
        layer.find('there');
        layer.sendSnapshot();
      }
    },
  });
  const slots = new FakeSlots();
  const rig = await started(slots, { source: source as unknown as ManualSource });
  store.put({ '/a': '2' });
  await rig.renderer.idle();
  expect(slots.asked.at(-1)).toMatchObject({ keyCount: 2 });
});

test('a request counts a key that is stored with and without the leading slash twice', async () => {
  const slots = new FakeSlots();
  const rig = await started(slots);
  await rig.put({ '/a': '2', a: '3' });
  expect(slots.asked.at(-1)).toMatchObject({ keyCount: 3 });
});
