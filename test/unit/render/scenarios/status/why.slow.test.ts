import { describe, expect, test } from 'vitest';
import {
  RenderWhyResponse_DiffOutcome as Outcome,
  type RenderWhyResponse,
  Status_State as State,
  RenderReconcile_Trigger as Trigger,
} from '../../../../../src/proto/generated/render.ts';
import { type Lookup, MissingLookups } from '../../../../../src/templates/lookups.ts';
import type { RenderContext } from '../../../../../src/templates/types.ts';
import { UNKNOWN_DEST } from '../../../../support/messages.ts';
import { compile } from '../../../templates/support.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

const ask = (rig: Rig, name = 'x', limit = 100): Promise<RenderWhyResponse> =>
  rig.renderer.why(`/out/${name}`, '', limit);

/** A template in TypeScript: what it asks for is what the test is about. */
function withTemplate(
  rig: Rig,
  render: (context: RenderContext) => string,
  files = ['/c/templates/x.hbs'],
): Rig {
  rig.template('x', 'stands for the function');
  rig.engine.compile = () =>
    Promise.resolve({ files, render: (context) => ({ text: render(context), warnings: [] }) });
  return rig;
}

describe('what a file depends on', () => {
  test('lists exact keys with the revisions of their last change, and those that do not exist', async () => {
    const rig = new Rig({ source: sourceOf({ '/app/a': '1' }, 4) });
    withTemplate(rig, ({ keys }) => `${keys.get('/a')?.value} ${keys.get('/none')?.value}`);
    await rig.start(resource('x', { prefix: '/app', subtrees: ['/app'] }));
    expect(await ask(rig)).toMatchObject({
      known: true,
      hasRevisions: true,
      keys: {
        count: 2,
        list: [
          { key: '/app/a', exists: true, revision: 4 },
          { key: '/app/none', exists: false, revision: 0 },
        ],
      },
      newest: { key: '/app/a', revision: 4 },
    });
    await rig.put({ '/app/none': 'now' });
    expect((await ask(rig)).keys?.list[1]).toEqual({ key: '/app/none', exists: true, revision: 5 });
  });

  test('counts what globs match, with the newest revision among it', async () => {
    const rig = new Rig({ source: sourceOf({ '/app/w/a': '1', '/app/w/b': '2', '/other': '3' }, 7) });
    withTemplate(rig, ({ keys }) => String(keys.glob('/w/*').length + keys.glob('/none/*').length));
    await rig.start(resource('x', { prefix: '/app', subtrees: ['/app'] }));
    await rig.put({ '/app/w/b': '3' });
    const { globs, newest } = await ask(rig);
    expect(globs).toEqual({
      count: 2,
      list: [
        { glob: '/app/w/*', matches: 2, revision: 8 },
        { glob: '/app/none/*', matches: 0, revision: 0 },
      ],
    });
    expect(newest).toMatchObject({ key: '/app/w/b', revision: 8 });
  });

  test('counts the names in directories that were listed', async () => {
    const rig = new Rig({ source: sourceOf({ '/s/web/a': '1', '/s/db/b': '2', '/s/leaf': '3' }) });
    withTemplate(rig, ({ keys }) => keys.lsdir('/s').join(' '));
    await rig.start(resource('x'));
    expect((await ask(rig)).directories).toEqual({ count: 1, list: [{ directory: '/s/', names: 3 }] });
  });

  test("shows a directory of Handlebars' data as a directory, and not as a missing key", async () => {
    const rig = new Rig({ source: sourceOf({ '/a/b/c': '1', '/tls/key': '2' }) });
    const template = await compile('{{default 80 a.b.port}}{{#if tls}}s{{/if}}');
    withTemplate(rig, (context) => template.render(context).text);
    await rig.start(resource('x'));
    expect(await ask(rig)).toMatchObject({
      keys: { count: 1, list: [{ key: '/a/b/port', exists: false }] },
      directories: { count: 1, list: [{ directory: '/tls/', names: 1 }] },
    });
  });

  test('names variables without their values, and lookups with their outcome', async () => {
    const rig = new Rig({ source: sourceOf({}) });
    rig.resolve = (lookup) =>
      lookup.type === 'file' ? Promise.resolve('secret') : Promise.reject(new Error('no such server'));
    const lookups: readonly Lookup[] = [
      { type: 'file', path: '/etc/pw' },
      { type: 'address', host: 'db.local' },
    ];
    withTemplate(rig, ({ lookupCache, onLookup, env }) => {
      for (const lookup of lookups) onLookup?.(lookup);
      if (lookups.some((lookup) => lookupCache?.get(lookup) === undefined)) throw new MissingLookups(lookups);
      return `${Object.hasOwn(env, 'HOME_OF_X')} ${env.CONFETD_NAME}`;
    });
    await rig.start(resource('x', { item: { of: 'sites', key: '/s/a', name: 'a' } }));
    expect(rig.out('x')).toBe('false a');
    const { others, item } = await ask(rig);
    expect(item).toBe('/s/a');
    expect(others).toEqual({
      count: 4,
      list: [
        { kind: 'variable', name: 'HOME_OF_X', state: 'not set' },
        { kind: 'variable', name: 'CONFETD_NAME', state: 'set' },
        { kind: 'file', name: '/etc/pw', state: '6 bytes' },
        { kind: 'address', name: 'db.local', state: 'the addresses of db.local: no such server' },
      ],
    });
    expect(JSON.stringify(others)).not.toContain('secret');
  });

  test('names the template with its partials, and where the resource is declared', async () => {
    const rig = new Rig({ source: sourceOf({}) });
    withTemplate(rig, () => 'text', ['/c/templates/x.hbs', '/c/templates/parts/p.hbs']);
    await rig.start(resource('x'));
    expect(await ask(rig)).toMatchObject({
      file: '/c/conf.d/x.toml',
      line: 1,
      templateFiles: ['/c/templates/x.hbs', '/c/templates/parts/p.hbs'],
    });
  });

  test('of 100,000 keys lists as many as were asked for, counts all, and knows the newest of all', async () => {
    const rig = new Rig();
    const names = Array.from({ length: 100_000 }, (_, at) => `/k/${String(at).padStart(6, '0')}`);
    for (const name of names) rig.source.keys.set(name, 'v');
    withTemplate(rig, ({ keys }) => String(names.filter((name) => keys.get(name)).length));
    await rig.start(resource('x'));
    await rig.put({ '/k/099999': 'w' });
    const { keys, newest } = await ask(rig, 'x', 3);
    expect(keys?.count).toBe(100_000);
    expect(keys?.list.map(({ key }) => key)).toEqual(['/k/000000', '/k/000001', '/k/000002']);
    expect(newest).toMatchObject({ key: '/k/099999', revision: 1 });
  });

  test('keeps an answer of long names within a message', async () => {
    const rig = new Rig({ source: sourceOf({}) });
    const long = (at: number): string => `/${String(at).padStart(200_000, 'x')}`;
    withTemplate(rig, ({ keys }) =>
      String([1, 2, 3, 4, 5, 6, 7].map((at) => keys.get(long(at)) === undefined)),
    );
    await rig.start(resource('x'));
    const { keys } = await ask(rig);
    expect(keys?.count).toBe(7);
    expect(keys?.list.length).toBe(5);
  });
});

describe('what caused the last render', () => {
  test('no change, after a start', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    const answer = await ask(rig);
    expect(answer.cause).toBeUndefined();
    expect(answer.reconciles).toMatchObject([
      { startedBy: Trigger.START, written: true, revision: 1, times: 1 },
    ]);
  });

  test('a put or a delete of a key that it reads, with revision and time; not one that it does not read', async () => {
    const rig = await new Rig({ source: sourceOf({ '/w/a': '1', '/w/b': '2' }) })
      .template('x', '*/w/*')
      .start(resource('x'));
    await rig.put({ '/w/a': '2', '/w/c': '3' });
    const first = await ask(rig);
    expect(first.cause).toMatchObject({
      revision: 2,
      at: rig.clock.wallMs(),
      count: 2,
      keys: [
        { key: '/w/a', deleted: false },
        { key: '/w/c', deleted: false },
      ],
    });
    rig.clock.advance(60_000);
    await rig.put({ '/w/b': null });
    await rig.put({ '/elsewhere': '1' });
    const { cause, caused } = await ask(rig);
    expect(cause).toMatchObject({
      revision: 3,
      at: rig.clock.wallMs(),
      count: 1,
      keys: [{ key: '/w/b', revision: 3, deleted: true }],
    });
    expect(caused).toMatchObject({ startedBy: Trigger.CHANGE, written: true, revision: 3 });
  });

  test('with the difference that it made, or would have made', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    withTemplate(rig, ({ keys }) => `${'same\n'.repeat(9)}${keys.get('/a')?.value}\n`);
    await rig.start(resource('x', { checkCmd: 'check' }));
    await rig.put({ '/a': '2' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringContaining('@@ -7,4 +7,4 @@\n same\n same\n same\n-1\n+2\n'),
      diffIsPrivate: false,
      reconciles: [{ cause: { key: '/a', revision: 2 } }, { startedBy: Trigger.START, cause: undefined }],
    });
    rig.onRun = () => 1;
    await rig.put({ '/a': '3' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringContaining('-2\n+3\n'),
      diffOutcome: Outcome.REJECTED,
    });
    await rig.put({ '/a': '2' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringContaining('-1\n+2\n'),
      diffOutcome: Outcome.APPLIED,
      diffRevision: 2,
    });
  });

  test.each([
    ['verify_cmd', { verifyCmd: 'verify' }],
    ['the service', { service: SPEC }],
  ])("that %s has rejected after the write doesn't pass for applied", async (_, declared) => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
      .template('x', '$/a')
      .start(resource('x', declared));
    await rig.put({ '/a': '2' });
    rig.onRun = () => Number(rig.out('x') === 'bad');
    await rig.put({ '/a': 'bad' });
    expect(rig.out('x')).toBe('2');
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringMatching(/-2.*\+bad/s),
      diffOutcome: Outcome.REJECTED,
    });
    await rig.put({ '/a': '2' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringMatching(/-1.*\+2/s),
      diffOutcome: Outcome.APPLIED,
    });
  });

  test('that waits in a pause is compared with the file as it is on disk now', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    await rig.renderer.controls.pause('/out/x', 0, '');
    await rig.put({ '/a': '2' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringMatching(/-1.*\+2/s),
      diffOutcome: Outcome.WAITING,
    });
    rig.files.put('/out/x', 'by hand');
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringContaining('-by hand'),
      diffOutcome: Outcome.WAITING,
      overwritesEdit: true,
    });
    await rig.put({ '/a': '3' });
    expect(await ask(rig)).toMatchObject({
      diff: expect.stringMatching(/-by hand.*\+3/s),
      diffIsForeign: true,
    });
  });

  test('that waits in a pause is as private and as sensitive as one that is written', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) });
    withTemplate(rig, ({ keys, env }) => (keys.get('/a')?.value === '1' ? '1' : String(env.PASSWORD)));
    await rig.start(resource('x'), resource('y', { src: 'x', srcPath: resource('x').srcPath, mode: 0o600 }));
    await rig.renderer.controls.pause(undefined, 0, '');
    await rig.put({ '/a': '2' });
    expect(await ask(rig)).toMatchObject({ diffOutcome: Outcome.WAITING, diffIsPrivate: true });
    expect(await ask(rig, 'y')).toMatchObject({ diffOutcome: Outcome.WAITING, sensitive: true, diff: '' });
  });

  test('does not pass for an edit by hand that only a scan has found', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }), intervalMs: 300_000 }).template('x', '$/a');
    await rig.start(resource('x'));
    await rig.put({ '/a': '2' });
    rig.files.put('/out/x', 'by hand');
    await rig.renderer.look('cheap');
    expect(await ask(rig)).toMatchObject({ status: { status: { reason: { code: 'Modified' } } }, diff: '' });
    await rig.advance(300_000);
    expect((await ask(rig)).diff).toContain('-by hand\n');
  });

  test('of a file that may contain secrets of the host is marked', async () => {
    const rig = new Rig({ source: sourceOf({}) });
    withTemplate(rig, ({ env }) => String(env.PASSWORD));
    await rig.start(resource('x'));
    expect((await ask(rig)).diffIsPrivate).toBe(true);
    const closed = new Rig({ source: sourceOf({}) }).template('x', 'text');
    await closed.start(resource('x', { mode: 0o600 }));
    expect(await ask(closed)).toMatchObject({ sensitive: true, diff: '' });
  });

  test('of a storm the newest few keys, and how many there were', async () => {
    const rig = await new Rig({ source: sourceOf({ '/w/a': '1' }) })
      .template('x', '*/w/*')
      .start(resource('x', { wait: { minMs: 100, maxMs: 1000 } }));
    for (let at = 0; at < 50; at++) await rig.put({ [`/w/${at}`]: 'v' });
    rig.clock.advance(100);
    await rig.renderer.idle();
    const { cause } = await ask(rig);
    expect(cause?.count).toBe(50);
    expect(cause?.keys.map(({ key }) => key)).toEqual(Array.from({ length: 10 }, (_, at) => `/w/${49 - at}`));
  });

  test('keeps the change in sight while reconciles find nothing, and folds them into one line', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    await rig.put({ '/a': '2' });
    for (let times = 0; times < 20; times++) await rig.renderer.resync();
    const { cause, caused, reconciles } = await ask(rig);
    expect(cause?.revision).toBe(2);
    expect(caused).toMatchObject({ written: true });
    expect(reconciles.map(({ startedBy, times }) => [startedBy, times])).toEqual([
      [Trigger.RESYNC, 20],
      [Trigger.CHANGE, 1],
      [Trigger.START, 1],
    ]);
  });

  test('shows the retry that succeeded as what became of the change', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
      .template('x', '$/a')
      .start(resource('x', { checkCmd: 'check' }));
    rig.onRun = () => 1;
    await rig.put({ '/a': '2' });
    const failed = await ask(rig);
    expect(failed.status).toMatchObject({ status: { state: State.FAILED } });
    expect(failed.caused).toMatchObject({
      state: State.FAILED,
      problem: { code: 'CheckFailed' },
    });
    rig.onRun = () => 0;
    rig.clock.advance(2_000);
    await rig.renderer.idle();
    const { caused, status } = await ask(rig);
    expect(caused).toMatchObject({ startedBy: Trigger.RETRY, written: true });
    expect(status?.check).toMatchObject({ ok: true });
    expect(status).toMatchObject({
      status: { state: State.UP_TO_DATE },
      failures: 1,
      succeededAt: rig.clock.wallMs(),
    });
  });

  test('names a pause as the cause of the reconcile that it makes', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.renderer.idle();
    expect((await ask(rig)).reconciles[0]).toMatchObject({ startedBy: Trigger.PAUSE, state: State.PAUSED });
  });

  test('a changed template, a resumption, and an acceptance are told apart', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').start(resource('x'));
    rig.template('x', 'v2 $/a');
    await rig.configure(resource('x'));
    await rig.renderer.idle();
    await rig.renderer.controls.pause('/out/x', 0);
    await rig.renderer.idle();
    await rig.renderer.controls.resume('/out/x');
    await rig.renderer.idle();
    rig.files.put('/out/x', 'by hand');
    await rig.renderer.look('cheap');
    await rig.renderer.controls.accept('/out/x');
    await rig.renderer.idle();
    const { reconciles } = await ask(rig);
    expect(reconciles[0]).toMatchObject({ startedBy: Trigger.ACCEPT });
    expect(reconciles[1]).toMatchObject({ startedBy: Trigger.RESUME });
    expect(reconciles.some(({ startedBy, written }) => startedBy === Trigger.CONFIGURATION && written)).toBe(
      true,
    );
  });

  test('names the change with which a file began to fail, also after a restart', async () => {
    const x = resource('x', { checkCmd: 'check' });
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) }).template('x', '$/a $/b');
    rig.onRun = () => (rig.source.keys.get('/a') === 'bad' ? 1 : 0);
    await rig.start(x);
    await rig.put({ '/a': 'bad' });
    await rig.put({ '/b': '2' });
    expect(rig.status('x').cause?.keys).toMatchObject([{ key: '/a', revision: 2 }]);
    const again = new Rig({ source: rig.source, files: rig.files });
    again.onRun = rig.onRun;
    await again.start(x);
    expect(again.status('x').cause?.keys).toMatchObject([{ key: '/a', revision: 2 }]);
  });

  test('remembers how the verify command ended, also after a restart', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
      .template('x', '$/a')
      .start(resource('x', { verifyCmd: 'verify' }));
    expect((await ask(rig)).verify).toMatchObject({ ok: true });
    const again = new Rig({ source: rig.source, files: rig.files.reboot('all') });
    await again.start(resource('x', { verifyCmd: 'verify' }));
    expect((await ask(again)).verify).toMatchObject({ ok: true });
  });
});

describe('which file', () => {
  test('goes by the name of a resource too', async () => {
    const rig = await new Rig({ source: sourceOf({}) }).template('x', 'v').start(resource('x'));
    expect((await rig.renderer.why('/elsewhere', 'x', 1)).status?.dest).toBe('/out/x');
  });

  test('names the candidates where none matches, and the files where a for_each has several', async () => {
    const rig = await new Rig({ source: sourceOf({}) }).template('x', 'v').start(resource('x'));
    await expect(rig.renderer.why('/out/y', 'y', 1)).rejects.toThrow(
      `${UNKNOWN_DEST} /out/y; there are: /out/x`,
    );
    const items = ['a', 'b'].map((name) =>
      resource('x', {
        name: `x[/${name}]`,
        dest: `/out/${name}`,
        item: { of: 'x', key: `/${name}`, name },
      }),
    );
    await rig.configure(...items);
    await expect(rig.renderer.why('/nowhere', 'x', 1)).rejects.toThrow(
      'resource x has 2 files: name one: /out/a, /out/b',
    );
  });
});

describe('how long things took', () => {
  test('is counted for renders, for latencies of changes, and for commands', async () => {
    const rig = await new Rig({ source: sourceOf({ '/a': '1' }) })
      .template('x', '$/a')
      .start(resource('x', { checkCmd: 'check', verifyCmd: 'verify', reloadCmd: 'reload' }));
    rig.source.put({ '/a': '2' }, rig.clock.monotonicMs() - 300);
    await rig.renderer.idle();
    const counted = Object.fromEntries(
      rig.renderer
        .status()
        .histograms.map(({ name, counts, sum }) => [
          name,
          [counts.reduce((total, count) => total + count, 0), sum],
        ]),
    );
    expect(counted).toMatchObject({ latency: [1, 0.3], check: [2, expect.any(Number)] });
    expect([counted.render?.[0], counted.verify?.[0], counted.reload?.[0]]).toEqual([2, 2, 2]);
  });
});
