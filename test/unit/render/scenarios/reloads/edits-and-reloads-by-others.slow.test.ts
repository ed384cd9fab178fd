import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';

const POLL_MS = 5_000;

/** The state of a file, as a request for the status gets it. */
async function stateOf(rig: Rig, name: string): Promise<string> {
  await rig.renderer.look('cheap');
  return rig.status(name).state;
}

describe.each(['report', 'repair'] as const)('an edit that is undone, with on_drift = %s', (onDrift) => {
  test.each([
    ['confetd reloads for another file', (rig: Rig) => rig.put({ '/b': '2' })],
    ['somebody else reloads', async (rig: Rig) => rig.service.restart()],
  ])('is reloaded once more if meanwhile %s', async (_what, reload) => {
    const rig = await started({}, { onDrift });
    rig.files.put('/out/x', 'by hand');
    await reload(rig);
    expect(rig.service.running?.x).toBe('by hand');
    rig.files.put('/out/x', '1');
    expect(await stateOf(rig, 'x')).toBe('pending');
    await rig.advance(POLL_MS);
    expect([rig.service.running?.x, await stateOf(rig, 'x')]).toEqual(['1', 'up_to_date']);
    const { reloads } = rig.service;
    await rig.advance(60_000);
    expect(rig.service.reloads).toBe(reloads);
  });

  test.each([2, 100])('is found among %i files of a reload_cmd too', async (count) => {
    const names = Array.from({ length: count }, (_, at) => `f${at}`);
    const rig = new Rig({ source: sourceOf(Object.fromEntries(names.map((name) => [`/${name}`, '1']))) });
    for (const name of names) rig.template(name, `$/${name}`);
    await rig.start(...names.map((name) => resource(name, { reloadCmd: 'reload', onDrift })));
    await rig.advance(POLL_MS);
    const loaded: unknown[] = [];
    rig.onRun = () => loaded.push(rig.out('f0')) * 0;
    rig.files.put('/out/f0', 'by hand');
    await rig.put({ '/f1': '2' });
    rig.files.put('/out/f0', '1');
    expect(await stateOf(rig, 'f0')).toBe('pending');
    await rig.advance(POLL_MS);
    expect([loaded, await stateOf(rig, 'f0')]).toEqual([['by hand', '1'], 'up_to_date']);
  });
});

test('an edit that was loaded while confetd was stopped, and undone, is reloaded at the start', async () => {
  const rig = await started();
  await rig.renderer.shutdown();
  const { source, service, files } = rig;
  files.put('/out/x', 'by hand');
  service.restart();
  files.put('/out/x', '1');
  await started({ source, service, files });
  expect(service.running?.x).toBe('1');
});

test('neither reloads by others nor a touch alone cause a reload', async () => {
  const rig = await started();
  const { reloads } = rig.service;
  for (let day = 0; day < 3; day++) {
    rig.service.restart();
    await rig.advance(POLL_MS);
    await rig.renderer.resync();
  }
  rig.files.put('/out/x', '1');
  await rig.renderer.resync();
  await rig.put({ '/b': '2' });
  await rig.advance(POLL_MS);
  expect([rig.service.reloads - reloads, await stateOf(rig, 'x')]).toEqual([1, 'up_to_date']);
});

test('a reload_cmd that touches its files runs once for each change', async () => {
  const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
    .template('x', '$/a')
    .template('y', '$/b');
  rig.onRun = () => {
    for (const name of ['x', 'y']) rig.files.put(`/out/${name}`, rig.out(name) ?? '');
    return 0;
  };
  await rig.start(...['x', 'y'].map((name) => resource(name, { reloadCmd: 'touch' })));
  await rig.advance(1);
  await rig.put({ '/a': '2' });
  await rig.renderer.resync();
  await rig.advance(60_000);
  expect(rig.commands).toEqual(['touch', 'touch']);
});

test.each([
  ['is still in place', (): void => {}],
  ['was undone', (rig: Rig): void => rig.files.put('/out/x', '1')],
])(
  'no runtime update starts from a file whose edit the service has loaded, and that %s',
  async (_what, undo) => {
    const rig = await started();
    const bases: unknown[] = [];
    rig.service.needsReload = async ([file]) =>
      bases.push(file?.isBeforeAssumed) < 0 || file?.isBeforeAssumed === true;
    rig.files.put('/out/x', 'by hand');
    rig.service.restart();
    undo(rig);
    await rig.put({ '/a': '2' });
    await rig.put({ '/a': '3' });
    expect(bases).toEqual([true, true, false, false]);
  },
);

test('a service that somebody reloads between a swap and its rollback is reloaded again', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => {
    if (rig.out('x') !== 'broken') return 0;
    rig.service.restart();
    return 1;
  };
  await rig.put({ '/a': 'broken' });
  expect(rig.service.running).toEqual({ x: '1', y: '1' });
});

test('a due reload that follows a rollback also counts for a file whose edit the rollback has dropped', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.files.put('/out/x', 'by hand');
  await rig.put({ '/b': '2' });
  const earlier = rig.service.changes.length;
  rig.onRun = () => (rig.out('x') === 'broken' ? 1 : 0);
  rig.source.put({ '/a': 'broken' });
  rig.renderer.controls.retry('/out/y');
  await rig.renderer.idle();
  await rig.advance(60_000);
  const reloaded = rig.service.changes
    .slice(earlier)
    .map(({ files }) => files.map(({ dest }) => dest).sort());
  expect([reloaded, rig.service.running]).toEqual([[['/out/x', '/out/y']], { x: '1', y: '2' }]);
});

test("a rollback that drops an edit doesn't give the applied content the edit's mode", async () => {
  const rig = await started({}, { verifyCmd: 'verify', mode: 0o600 });
  rig.files.put('/out/x', 'by hand', 0o644);
  rig.onRun = () => (rig.out('x') === 'broken' ? 1 : 0);
  await rig.put({ '/a': 'broken' });
  expect([rig.out('x'), rig.files.mode('/out/x')]).toEqual(['1', 0o600]);
});

test.each([0, 1])('a verification that has read an edit counts for nothing: exit code %i', async (code) => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => {
    rig.files.put('/out/x', 'by hand');
    rig.onRun = () => 0;
    return code;
  };
  await rig.put({ '/a': '2' });
  expect([rig.out('x'), rig.service.running?.x, rig.status('x').state]).toEqual(['1', '1', 'failed']);
  await rig.advance(POLL_MS);
  expect([rig.service.running?.x, rig.status('x').state]).toEqual(['2', 'up_to_date']);
});

test('rejected content that somebody puts back is verified before it is loaded', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => (rig.out('x') === 'broken' ? 1 : 0);
  await rig.put({ '/a': 'broken' });
  rig.files.put('/out/x', 'broken');
  await rig.renderer.resync();
  await rig.advance(POLL_MS);
  expect([rig.service.running?.x, rig.status('x').state]).toEqual(['1', 'failed']);
});

test("an edit that is undone during the reload for another file isn't up to date meanwhile", async () => {
  const rig = await started();
  const states: string[] = [];
  rig.files.put('/out/x', 'by hand');
  rig.service.during = async () => {
    rig.service.during = () => {};
    rig.files.put('/out/x', '1');
    states.push(await stateOf(rig, 'x'));
  };
  await rig.put({ '/b': '2' });
  expect(states).toEqual(['pending']);
});

test('no runtime update follows if the service has loaded an edit during the check', async () => {
  const rig = await started({}, { checkCmd: 'check' });
  rig.service.needsReload = async ([file]) => file?.isBeforeAssumed === true;
  const { reloads } = rig.service;
  await rig.put({ '/a': '2' });
  expect(rig.service.reloads).toBe(reloads);
  rig.onRun = () => {
    rig.files.put('/out/x', 'by hand');
    rig.service.restart();
    return 0;
  };
  await rig.put({ '/a': '3' });
  expect(rig.service.reloads).toBe(reloads + 1);
});

test('a runtime update counts only after a reload if somebody has reloaded the service during it', async () => {
  const rig = await started();
  rig.service.needsReload = async (files) => files.some(({ before }) => before === undefined);
  rig.service.during = () => {
    rig.service.during = () => {};
    rig.service.restart();
  };
  const { reloads } = rig.service;
  await rig.put({ '/a': '2' });
  await rig.advance(60_000);
  expect([rig.service.reloads, await stateOf(rig, 'x')]).toEqual([reloads + 1, 'up_to_date']);
});

test('a runtime update that was not planned counts only after a reload, as nothing has observed its base', async () => {
  const rig = await started();
  const answers = [true, false];
  rig.service.needsReload = async () => answers.shift() ?? true;
  const { reloads } = rig.service;
  await rig.put({ '/a': '2' });
  await rig.advance(60_000);
  expect([rig.service.reloads, await stateOf(rig, 'x')]).toEqual([reloads + 1, 'up_to_date']);
});

test('no runtime update follows a repeated reload during which the file was written', async () => {
  const rig = await started();
  rig.service.during = () => rig.files.put('/out/x', rig.out('x') ?? '');
  await rig.put({ '/a': '2' });
  await rig.advance(60_000);
  rig.service.during = () => {};
  expect(await stateOf(rig, 'x')).toBe('up_to_date');
  await rig.put({ '/a': '3' });
  expect(rig.service.prepared).toMatchObject([{ isBeforeAssumed: true }]);
});

describe('an edit that fails the verification', () => {
  async function withBrokenEdit(more: Partial<Resource> = {}): Promise<Rig> {
    const rig = await started({}, { verifyCmd: 'verify', ...more });
    rig.onRun = () => (rig.out('y') === 'broken' ? 1 : 0);
    return rig;
  }

  test('is repaired when it holds up another file, whose wait succeeds', async () => {
    const rig = await withBrokenEdit();
    rig.files.put('/out/y', 'broken');
    const { errors } = await rig.wait(rig.source.put({ '/a': '2' }), 1_000);
    expect([errors, rig.service.running]).toEqual([[], { x: '2', y: '1' }]);
  });

  test('is replaced in the end, although the recovery of its interrupted repair has restored it', async () => {
    const restarted = ({ files }: Rig) =>
      new Rig({ files: files.reboot('all'), source: sourceOf({ '/a': '1', '/b': '2' }, 2) });
    const first = await withBrokenEdit();
    // A start repairs only a file that is older than confetd's version.
    first.files.put('/out/y', 'broken', 0o644, first.clock.wallMs() - 3_600_000);
    const interrupted = restarted(first);
    await new Promise<void>((isVerifying) => {
      interrupted.onRun = () => new Promise(() => isVerifying());
      void interrupted.start(...pair({ verifyCmd: 'verify' })).then(() => interrupted.source.confirm());
    });

    const rig = restarted(interrupted);
    let runs = 0;
    rig.onRun = () => (++runs === 1 || rig.out('y') === 'broken' ? 1 : 0);
    await rig.start(...pair({ verifyCmd: 'verify' }));
    rig.source.confirm();
    await rig.renderer.idle();
    // The restored edit is a new file, which the start keeps.
    await rig.renderer.controls.resume('/out/y');
    for (let minutes = 0; minutes < 3; minutes++) await rig.advance(60_000);
    expect([rig.status('y').state, rig.service.running]).toEqual(['up_to_date', { x: '1', y: '2' }]);
  });

  test('stays with on_drift = report', async () => {
    const rig = await withBrokenEdit({ onDrift: 'report' });
    rig.files.put('/out/y', 'broken');
    await rig.put({ '/a': '2' });
    expect([both(rig), rig.status('x').state]).toEqual([['1', 'broken'], 'failed']);
  });

  test.each([
    ['repair', { x: '1', y: '1' }],
    ['report', undefined],
  ] as const)("isn't loaded by the reload after a rollback, with on_drift = %s", async (onDrift, running) => {
    const rig = await withBrokenEdit({ onDrift });
    rig.service.endsWhenBad = true;
    rig.service.during = () => {
      rig.service.during = () => {};
      rig.files.put('/out/y', 'broken');
    };
    await rig.put({ '/a': 'bad' });
    await rig.advance(60_000);
    expect(rig.service.applied.filter((one) => one.includes('broken'))).toEqual([]);
    expect(rig.service.running).toEqual(running);
    rig.files.put('/out/y', '1');
    await rig.advance(120_000);
    expect(rig.service.running).toEqual({ x: '1', y: '1' });
  });
});

test("an edit whose verification can't be started doesn't hold up the reload after a rollback", async () => {
  const rig = await started({}, { verifyCmd: 'verify', onDrift: 'report' });
  rig.service.endsWhenBad = true;
  rig.service.during = () => {
    rig.service.during = () => {};
    rig.files.put('/out/y', 'by hand');
    rig.exit = { type: 'notStarted', program: 'verify', error: 'too many open files' };
  };
  await rig.put({ '/a': 'bad' });
  expect(rig.service.running).toEqual({ x: '1', y: 'by hand' });
});

test("an edit that passes the verification isn't repaired because another file fails", async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.files.put('/out/y', 'by hand');
  await rig.put({ '/a': 'bad' });
  expect([both(rig), rig.service.running]).toEqual([['1', 'by hand'], { x: '1', y: 'by hand' }]);
});

test('a service that somebody reloads with a new file is reloaded when the rollback has removed it', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => {
    if (rig.out('z') === undefined) return 0;
    rig.service.restart();
    return 1;
  };
  rig.template('z', '$/a');
  await rig.configure(...pair({ verifyCmd: 'verify' }), resource('z', { ...WEB, verifyCmd: 'verify' }));
  await rig.advance(POLL_MS);
  expect(rig.service.running).toEqual({ x: '1', y: '1' });
});

test("a request for the status doesn't take the answer that the service gave before it", async () => {
  const rig = await started();
  const health = rig.service.health.bind(rig.service);
  let resolve = (): void => {};
  const promise = new Promise<void>((open) => {
    resolve = open;
  });
  rig.service.health = () => health().then((answer) => promise.then(() => answer));
  const earlier = rig.renderer.look('cheap');
  await rig.clock.yield();
  rig.files.put('/out/x', 'by hand');
  rig.service.restart();
  rig.files.put('/out/x', '1');
  const state = stateOf(rig, 'x');
  resolve();
  await earlier;
  expect(await state).toBe('pending');
});

test("the check_cmd of a file that somebody has removed doesn't hold up the reload after a rollback", async () => {
  const rig = await started({}, { checkCmd: 'check', onDrift: 'report' });
  rig.service.endsWhenBad = true;
  rig.service.during = async () => {
    rig.service.during = () => {};
    await rig.files.remove('/out/y');
    rig.onRun = () => 1;
  };
  await rig.put({ '/a': 'bad' });
  expect(rig.service.running).toEqual({ x: '1' });
});

test('a file that its service has ignored is reloaded once it has a reload_cmd instead', async () => {
  const rig = await started();
  rig.service.status = 'needs a restart';
  await rig.put({ '/a': '2' });
  await rig.configure(resource('x', { reloadCmd: 'reload' }));
  await rig.renderer.resync();
  expect([rig.commands, rig.status('x').state]).toEqual([['reload'], 'up_to_date']);
});

test('a wait does not succeed while the service runs with an edit, and the next change is pending', async () => {
  const rig = await started();
  rig.service.during = () => {
    rig.service.during = () => {};
    rig.files.put('/out/x', 'by hand');
    rig.source.put({ '/a': '3' });
  };
  const waited = rig.wait(rig.source.put({ '/a': '2' }), 1_000);
  expect(await waited.then(({ errors }) => [errors, rig.out('x')])).toEqual([[], '3']);
});

test('no runtime update starts from content that the service may have loaded before a rollback', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.service.needsReload = async ([file]) => file?.isBeforeAssumed === true;
  const { reloads } = rig.service;
  rig.onRun = () => {
    if (rig.out('x') !== 'broken') return 0;
    rig.service.restart();
    return 1;
  };
  await rig.put({ '/a': 'broken' });
  expect(rig.service.reloads).toBe(reloads + 1);
});

test('asking for the status changes no file and reloads nothing', async () => {
  const rig = await started();
  const { reloads } = rig.service;
  rig.files.put('/out/x', 'by hand');
  for (let request = 0; request < 10; request++) {
    expect(await stateOf(rig, 'x')).toBe('blocked');
    await rig.advance(POLL_MS);
  }
  expect([rig.out('x'), rig.service.reloads]).toEqual(['by hand', reloads]);
});

test('a retry of one file reloads its service even if it is up to date', async () => {
  const rig = await started();
  const { reloads } = rig.service;
  rig.renderer.controls.retry('/out/x');
  await rig.renderer.idle();
  expect([rig.service.reloads, rig.status('x').state]).toEqual([reloads + 1, 'up_to_date']);
});

describe('a file that is as desired, but has no record', () => {
  const once = (rig: Rig, ...resources: Parameters<typeof renderOnce>[0]) =>
    renderOnce(resources, rig.source, rig.deps, {
      templates: '/c/templates',
      stateDirectory: undefined,
      signal: new AbortController().signal,
    });
  const left = (text: string): Rig => {
    const rig = new Rig({ source: sourceOf({ '/a': text, '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    rig.files.put('/out/x', text);
    rig.onRun = () => (rig.out('x') === 'broken' ? 1 : 0);
    return rig;
  };

  test('runs no check_cmd and no reload_cmd', async () => {
    const rig = left('broken');
    expect((await once(rig, resource('x', { checkCmd: 'check', reloadCmd: 'reload' }))).ok).toBe(true);
    expect(rig.commands).toEqual([]);
  });

  test.each([{ verifyCmd: 'verify' }, { ...WEB, verifyCmd: 'verify' }, { ...WEB, checkCmd: 'check' }])(
    'is checked, and fails if it is broken: %#',
    async (more) => {
      expect((await once(left('broken'), resource('x', more))).files).toMatchObject([{ state: 'Failed' }]);
    },
  );

  test('is reloaded if confetd has seen another content, which somebody has replaced since', async () => {
    const rig = left('2');
    rig.files.put('/out/x', '1');
    rig.files.put('/out/y', '1');
    rig.service.on(rig.files).restart();
    rig.onRun = () => 1;
    await rig.start(...pair({ verifyCmd: 'verify' }));
    rig.onRun = () => 0;
    rig.files.put('/out/x', '2');
    await rig.advance(60_000);
    expect([rig.service.running?.x, rig.status('x').state]).toEqual(['2', 'up_to_date']);
  });

  test('is checked only once by a daemon, which reloads nothing for it', async () => {
    const rig = left('1');
    rig.files.put('/out/y', '1');
    await rig.start(...pair({ verifyCmd: 'verify' }));
    await rig.renderer.resync();
    expect([rig.commands, rig.service.applied, rig.status('x').state]).toEqual([
      ['verify'],
      [],
      'up_to_date',
    ]);
  });
});

describe('an unrelated file', () => {
  test('of the same service is held back by no [[group]]', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1', '/g': '1' }) });
    rig.template('x', '$/a').template('y', '$/b').template('g', '$/g');
    await rig.start(...pair(), resource('g', { ...WEB, groupName: 'tls' }));
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.put({ '/a': '2', '/b': '2' });
    await rig.renderer.controls.resume(undefined);
    await rig.put({ '/a': 'bad' });
    await rig.put({ '/b': '3', '/g': '3' });
    expect(rig.service.running).toMatchObject({ y: '3', g: '3' });
  });

  test.each([
    ['waits for its reload', { reloadCmd: 'reload', minReloadIntervalMs: 600_000 }],
    ['fails', { checkCmd: 'check' }],
  ])('that %s neither delays nor fails a wait', async (_what, more) => {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    await rig.start(resource('x', more), resource('y'));
    rig.onRun = () => 1;
    const first = rig.source.put({ '/a': '2' });
    const second = await rig.put({ '/b': '2' });
    expect(await rig.wait(second, 1)).toMatchObject({
      timedOut: false,
      errors: [],
      files: [{ dest: '/out/y' }],
    });
    const own = rig.wait(first, 1);
    rig.clock.advance(1);
    const { timedOut, errors } = await own;
    expect(timedOut || errors.length > 0).toBe(true);
  });
});

test('a wait reports the only failure among thousands of files', async () => {
  const items = Array.from({ length: 1_500 }, (_, at) => [`/s/${at}/port`, '1']);
  const rig = new Rig({ source: sourceOf({ ...Object.fromEntries(items), '/a': '1' }) }).template(
    'web',
    '~port $/a',
  );
  rig.files.syncDirectory = async () => {};
  const forEach = { glob: '/s/*', root: '/s', subtrees: ['/s', '/a'], prune: true };
  await rig.start(resource('web', { dest: '/out/{{name}}', forEach }));
  await rig.renderer.controls.pause('/out/7', 0);
  const { errors } = await rig.wait(await rig.put({ '/a': '2' }), 1);
  expect(errors).toEqual([expect.stringContaining('/out/7: paused')]);
});

test('a due reload waits while the verification fails, as it does if a neighboring file is broken', async () => {
  const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
    .template('x', '$/a')
    .start(resource('x', { verifyCmd: 'verify', reloadCmd: 'reload' }));
  const reloads = (): number => rig.commands.filter((command) => command === 'reload').length;
  rig.onRun = (command) => (command === 'verify' ? 1 : 0);
  rig.renderer.controls.retry('/out/x');
  await rig.advance(POLL_MS);
  expect([reloads(), await stateOf(rig, 'x')]).toEqual([1, 'failed']);
  rig.onRun = () => 0;
  await rig.advance(60_000);
  expect([reloads(), await stateOf(rig, 'x')]).toEqual([2, 'up_to_date']);
});

describe('the scan of all files', () => {
  const SCAN_MS = 60_000;
  const SETTINGS = { intervalMs: 3_600_000 };

  test('logs each edit once, and neither renders nor repairs the file', async () => {
    const rig = await started(SETTINGS);
    for (const [index, text] of ['by hand', 'again'].entries()) {
      rig.files.put('/out/x', text);
      await rig.advance(SCAN_MS);
      await rig.advance(SCAN_MS);
      expect(rig.log.filter((line) => line.startsWith('edited by hand'))).toHaveLength(index + 1);
      expect([rig.out('x'), rig.status('x').renders]).toEqual([text, 1]);
    }
  });

  describe.each([
    ['is missing', undefined],
    ['has its previous content', '2'],
    ['has the content before that', '1'],
  ])('finds a file that %s', (_what, text) => {
    async function afterScan(more: Partial<Resource>, prepare?: (rig: Rig) => unknown): Promise<Rig> {
      const rig = await started(SETTINGS, more);
      for (const value of ['2', '3']) await rig.put({ '/a': value });
      await prepare?.(rig);
      if (text === undefined) await rig.files.remove('/out/x');
      else rig.files.put('/out/x', text);
      rig.service.restart();
      await rig.advance(SCAN_MS);
      return rig;
    }

    test('and has the service load the right one', async () => {
      const rig = await afterScan({});
      expect([rig.service.running?.x, await stateOf(rig, 'x')]).toEqual(['3', 'up_to_date']);
    });

    test.each<[string, Partial<Resource>, (rig: Rig) => unknown]>([
      ['on_drift = "report"', { onDrift: 'report' }, () => {}],
      ['a pause', {}, (rig) => rig.renderer.controls.pause('/out/x', 0)],
      ['a check that fails', { checkCmd: 'check' }, (rig) => Object.assign(rig, { onRun: () => 1 })],
    ])('but leaves it with %s', async (_obstacle, more, prepare) => {
      expect((await afterScan(more, prepare)).out('x')).toBe(text);
    });
  });
});
