// A file that a resource has left behind is a problem until it is gone or accepted.
import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { RenderOptions } from '../../../../../src/render/model/options.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { parseValid } from '../../../../support/definitions.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

const KEYS = { '/a': '1', '/b': '1', '/s/a/port': '1', '/s/b/port': '1' };

/** The resources of one file of conf.d. Each argument is a template, a `dest`, and any further lines. */
function confFile(...templates: readonly (readonly [string, string, string?])[]): readonly Resource[] {
  const tables = templates.map(
    ([src, dest, more = '']) =>
      `[[template]]\nsrc = "${src}.hbs"\ndest = "${dest}"\nmin_reload_interval = "0s"\nreload_cmd = "-"\n${more}\n`,
  );
  return parseValid(tables.join(''), { name: 'site', templates: '/c/templates' }).resources.map((one) => ({
    ...one,
    reloadCmd: undefined,
    service: { ...SPEC, driver: 'nginx' as never },
  }));
}

const plain = (name: string) => confFile(['x', `/out/${name}`]);
const items = (dest = '{{name}}', more = '') =>
  confFile(['web', `/out/${dest}`, `for_each = "/s/*"\n${more}`]);

function newRig(): Rig {
  const rig = new Rig({ source: sourceOf(KEYS) });
  return rig.template('x', '$/a').template('y', '$/b').template('web', '~port');
}

async function restarted(rig: Rig, resources: readonly Resource[]): Promise<Rig> {
  await rig.renderer.shutdown();
  return await new Rig({ files: rig.files, source: rig.source, service: rig.service }).start(...resources);
}

async function edit(rig: Rig, resources: readonly Resource[]): Promise<void> {
  await rig.configure(...resources);
  await rig.renderer.idle();
}

/** The files that aren't up to date. */
function problems(rig: Rig): string[] {
  return rig
    .statuses()
    .flatMap(({ dest, status }) => (status?.reason ? `${dest} ${status.reason.code}` : []));
}

/** The files that fail the wait for a change. */
async function failing(rig: Rig, keys: Readonly<Record<string, string | null>>): Promise<string[]> {
  const { problems } = await rig.wait(await rig.put(keys), 1_000, { keys: Object.keys(keys) });
  return problems.map(({ subject }) => subject);
}

async function moved(): Promise<Rig> {
  const rig = await newRig().start(...plain('old'));
  await edit(rig, plain('new'));
  return rig;
}

async function withEditedItem(): Promise<Rig> {
  const rig = await newRig().start(...items());
  rig.files.put('/out/a', 'by hand');
  await rig.put({ '/s/a/port': null });
  return rig;
}

describe.each([
  { what: 'an earlier dest', start: moved, resources: plain('new'), name: 'old', key: '/a' },
  {
    what: 'the edited file of a deleted item',
    start: withEditedItem,
    resources: items(),
    name: 'a',
    key: '/s/a/port',
  },
])('$what', ({ start, resources, name, key }) => {
  const dest = `/out/${name}`;

  test('stays a problem across restarts, and fails only the waits for its keys', async () => {
    let rig = await start();
    for (const value of ['2', '3']) {
      expect(problems(rig)).toEqual([`${dest} NotPruned`]);
      expect((await rig.renderer.why(dest, '', 10)).status?.status?.reason?.code).toBe('NotPruned');
      expect(await failing(rig, { [key]: key === '/a' ? value : null })).toEqual([dest]);
      expect(await failing(rig, { '/b': value, '/s/b/port': value })).toEqual([]);
      expect((await rig.wait(rig.source.revision, 1_000, { includesEarlier: true })).errors).toHaveLength(1);
      rig = await restarted(rig, resources);
    }
    expect(rig.out(name)).toBeDefined();
  });

  test.each(['a wait', 'a poll', 'a restart'])('ends with a reload when %s finds it gone', async (finder) => {
    let rig = await start();
    await rig.files.remove(dest);
    if (finder === 'a wait')
      expect((await rig.wait(rig.source.revision, 1_000, { keys: [key] })).errors).toEqual([]);
    else if (finder === 'a poll') await rig.advance(5_000);
    else rig = await restarted(rig, resources);
    expect(rig.service.running).not.toHaveProperty(name);
    await rig.renderer.idle();
    expect(rig.statuses().map((file) => file.dest)).not.toContain(dest);
  });

  test('ends for good when it is accepted by its name', async () => {
    const rig = await start();
    expect(await rig.renderer.controls.accept(undefined)).toEqual([]);
    expect(await rig.renderer.controls.accept(dest)).toEqual([dest]);
    expect(rig.events.at(-1)).toMatchObject({ type: 'removed', dest });
    expect(problems(rig)).toEqual([]);
    expect(problems(await restarted(rig, resources))).toEqual([]);
    expect(rig.out(name)).toBeDefined();
  });

  test("fails no wait while its service doesn't include it", async () => {
    const rig = await start();
    let isIncluded = false;
    rig.service.withIncludes((path) => path !== dest || isIncluded).restart();
    const waited = await rig.wait(rig.source.revision, 1_000, { keys: [key] });
    expect([waited.errors, waited.warnings, waited.isAllExcluded]).toEqual([[], [], undefined]);
    expect(rig.statuses().find((file) => file.dest === dest)).toMatchObject({
      state: 'blocked',
      warning: '',
    });
    isIncluded = true;
    rig.service.restart();
    expect((await rig.wait(rig.source.revision, 1_000, { keys: [key] })).errors).toHaveLength(1);
  });
});

test('an edit of dest is also found after a stop, and ends when it is undone', async () => {
  const rig = await restarted(await newRig().start(...plain('old')), plain('new'));
  expect(problems(rig)).toEqual(['/out/old NotPruned']);
  await edit(rig, plain('third'));
  expect(problems(rig).sort()).toEqual(['/out/new NotPruned', '/out/old NotPruned']);
  await edit(rig, plain('old'));
  expect(problems(rig).sort()).toEqual(['/out/new NotPruned', '/out/third NotPruned']);
});

test('a resource is recognized if its template is renamed too', async () => {
  const rig = await newRig().start(...plain('old'));
  await edit(rig, confFile(['y', '/out/new']));
  expect(problems(rig)).toEqual(['/out/old NotPruned']);
});

test('a resource that is removed hands its file over, whatever takes its name later', async () => {
  let rig = await newRig().start(...confFile(['x', '/out/1'], ['x', '/out/2'], ['x', '/out/3']));
  await edit(rig, confFile(['x', '/out/2'], ['x', '/out/3']));
  expect(problems(rig)).toEqual([]);
  await edit(rig, []);
  rig = await restarted(rig, plain('4'));
  expect(problems(rig)).toEqual([]);
});

test('a dest that leads to the same file leaves nothing behind', async () => {
  const rig = await newRig().start(...plain('old'));
  rig.files.links.set('/out/new', '/out/old');
  await edit(rig, plain('new'));
  expect(problems(rig)).toEqual([]);
});

test('a daemon removes the old names of a for_each, and reports them with prune = false', async () => {
  const rig = await newRig().start(...items());
  await edit(rig, items('{{name}}.1', 'prune = false'));
  expect(problems(rig)).toEqual(['/out/a NotPruned', '/out/b NotPruned']);
  await edit(rig, items('{{name}}.2'));
  expect([problems(rig), rig.service.running]).toEqual([[], { 'a.2': '1', 'b.2': '1' }]);
});

test('prune = false leaves the file of a deleted item without a problem', async () => {
  const rig = await newRig().start(...items('{{name}}', 'prune = false'));
  expect([await failing(rig, { '/s/a/port': null }), problems(rig), rig.out('a')]).toEqual([[], [], '1']);
});

test('the edited file of the last item can still be accepted after a restart', async () => {
  const first = await withEditedItem();
  await first.put({ '/s/b/port': null });
  const rig = await restarted(first, items());
  expect([problems(rig), rig.renderer.configErrors]).toEqual([['/out/a NotPruned'], []]);
});

describe('a one-shot', () => {
  async function isOk(rig: Rig, resources: readonly Resource[], options: Partial<RenderOptions> = {}) {
    const { signal } = new AbortController();
    const settings = { templates: '/c/templates', stateDirectory: '/state', signal, options };
    return (await renderOnce(resources, rig.source, rig.deps, settings)).ok;
  }

  test.each([
    ['an earlier dest', plain('old'), plain('new'), 'old'],
    ['the old names of a for_each', items(), items('{{name}}.1'), 'b'],
    ['the edited file of a deleted item', items(), items(), 'a'],
  ])('fails for %s only with --strict, until --accept-source', async (_, before, after, name) => {
    const rig = newRig();
    await isOk(rig, before);
    if (name === 'a') {
      rig.files.put('/out/a', 'by hand');
      rig.source.put({ '/s/a/port': null });
    }
    expect(await isOk(rig, after)).toBe(true);
    expect(rig.lines).toContainEqual(expect.objectContaining({ level: 'warn', dest: `/out/${name}` }));
    expect(rig.lines).not.toContainEqual(expect.objectContaining({ level: 'error' }));
    const strictly = (acceptSource = false) => isOk(rig, after, { strict: true, acceptSource });
    expect([await strictly(), await strictly()]).toEqual([false, false]);
    expect([await strictly(true), await strictly()]).toEqual([true, true]);
    expect(rig.out(name)).toBeDefined();
  });

  test('takes another value of a variable in dest for no edit', async () => {
    const rig = newRig();
    const toml = `[template]\nsrc = "x.hbs"\ndest = "/out/\${NAME}"`;
    for (const NAME of ['1', '2']) {
      const { resources } = parseValid(toml, { templates: '/c/templates', env: { NAME } });
      expect(await isOk(rig, resources, { strict: true })).toBe(true);
    }
  });
});

test.each(['Paused', 'WriteFailed'])(
  'the file of a deleted item that is kept as %s fails the waits for a shared key, until it is removed',
  async (code) => {
    let rig = await newRig()
      .template('web', '~port $/a')
      .start(...items());
    if (code === 'Paused') await rig.renderer.controls.pause('/out/a', 0);
    else
      rig.files.fail = (step, path) =>
        step === 'remove' && path === '/out/a' ? systemError('EPERM', path) : undefined;
    await rig.put({ '/s/a/port': null });
    for (const value of ['2', '3']) {
      expect(problems(rig)).toEqual([`/out/a ${code}`]);
      expect(await failing(rig, { '/a': value })).toEqual(['/out/a']);
      expect(await failing(rig, { '/b': value })).toEqual([]);
      expect(rig.out('a')).toBe('1 1');
      rig = await restarted(rig, items());
    }
    if (code === 'Paused') await rig.renderer.controls.resume(undefined);
    rig.files.fail = () => undefined;
    await rig.advance(60_000);
    expect(await failing(rig, { '/a': '4' })).toEqual([]);
    expect(rig.out('a')).toBeUndefined();
  },
);
