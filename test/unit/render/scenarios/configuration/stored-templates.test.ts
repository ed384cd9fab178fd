import { expect, test } from 'vitest';
import { LayeredSource } from '../../../../../src/backends/layered/source.ts';
import { byteText } from '../../../../../src/lib/text/index.ts';
import type { Resource } from '../../../../../src/render/confdir/index.ts';
import { isHookKey } from '../../../../../src/render/hooks/keys.ts';
import type { SlotDecision } from '../../../../../src/render/reconcile/rollout/rollout-slots.ts';
import type { RenderDeps } from '../../../../../src/render/wiring.ts';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../../../src/templates/engines/handlebars/engine.ts';
import { Helpers } from '../../../../../src/templates/helpers/helpers.ts';
import { readOnlyDisk } from '../../../templates/support.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

const SET = '/_templates/prod';
const [A, B] = [`${SET}/a.hbs`, `${SET}/b.hbs`];
const PORT = '{{getv "/web/port"}}';
const KEYS = { '/web/port': '80', [A]: `a ${PORT}`, [B]: `b ${PORT}` };

function stored(name: string, more: Partial<Resource> = {}): Resource {
  return resource(name, { templateRoot: SET, subtrees: ['/web', SET], ...more });
}

/** A rig with the real engines, whose disk has these `texts`. */
function rigOf(source: ManualSource, options: ConstructorParameters<typeof Rig>[0] = {}, texts = {}): Rig {
  const engine: RenderDeps['engine'] = async (extension, disk = readOnlyDisk(texts)) =>
    extension === '.hbs' ? new HandlebarsEngine(disk) : new GoTemplateEngine(disk);
  const loadHelpers: RenderDeps['loadHelpers'] = async (...args) => new Helpers(...args);
  return new Rig({ source, deps: { engine, loadHelpers }, ...options });
}

test('two files of a service get their templates and keys in one reload', async () => {
  const reloadCmd = 'reload';
  const rig = await rigOf(sourceOf(KEYS)).start(stored('a', { reloadCmd }), stored('b', { reloadCmd }));
  const seen: string[] = [];
  rig.onRun = () => seen.push(`${rig.out('a')}, ${rig.out('b')}`) && 0;
  const renamed = '{{getv "/web/listen"}}';
  const commit = { '/web/port': null, '/web/listen': '81', [A]: `A ${renamed}`, [B]: `B ${renamed}` };
  expect(await rig.refusals(commit)).toEqual([]);
  await rig.put(commit);
  expect(seen).toEqual(['A 81, B 81']);
});

test('each prediction renders its own templates, although all have the same revision', async () => {
  const rig = await rigOf(sourceOf(KEYS)).start(stored('a'));
  for (const text of ['first', 'other']) {
    const { files, unreadKeys } = await rig.predict({ [A]: text, [`${SET}/unused.hbs`]: 'x' });
    expect([files[0]?.diff, unreadKeys]).toEqual([expect.stringContaining(`+${text}`), []]);
  }
  await rig.put({ '/web/port': '81' });
  expect(rig.out('a')).toBe('a 81');
});

const BROKEN = [null, '', '{{#if', '{{> missing}}'];
const FOR_EACH = { glob: '/web/sites/*', root: '/web/sites', subtrees: ['/web', SET], prune: true };

test.each([
  ['a file', {}, KEYS],
  ['a file that lacks a key', {}, { '/web/other': '1', [A]: PORT }],
  ['a blocked file', { minEntries: 5 }, KEYS],
  ['a for_each without items', { dest: '/out/{{name}}', forEach: FOR_EACH }, KEYS],
])('a change that breaks the template of %s is refused', async (_, more, keys) => {
  const rig = await rigOf(sourceOf(keys)).start(stored('a', more));
  for (const text of BROKEN) {
    expect(await rig.refusals({ [A]: text })).toMatchObject([{ code: 'TemplateFailed' }]);
    expect((await rig.predict({ [A]: text })).findings).toContain('failed');
  }
  expect(await rig.refusals({ [A]: 'valid' })).toEqual([]);
});

test.each(BROKEN)('the template %j fails only its file, and a rollback is advised', async (text) => {
  const rig = await rigOf(sourceOf(KEYS), { options: { storeFlags: [] } }).start(stored('a'), stored('b'));
  await rig.put({ [A]: text });
  expect(JSON.stringify(rig.renderer.status().resources[0])).toMatch(/rollback.*\/_templates\/prod\/a\.hbs/);
  expect(await rig.refusals({ [B]: `B ${PORT}` })).toEqual([]);
  await rig.put({ '/web/port': '81' });
  expect([rig.out('a'), rig.status('a').state, rig.out('b')]).toEqual(['a 80', 'failed', 'b 81']);
  await rig.put({ [A]: PORT });
  expect(rig.out('a')).toBe('81');
});

test('a misspelled list is refused before the write', async () => {
  const list = (path: string) => `servers{{#each (getvs "${path}/*")}} {{this}}{{/each}}`;
  const rig = await rigOf(sourceOf({ '/web/servers/1': 'x', [A]: list('/web/servers') })).start(stored('a'));
  expect(await rig.refusals({ [A]: list('/web/serverz') })).toMatchObject([{ code: 'KeysMissing' }]);
});

test('lists, hooks and min_entries ignore templates', async () => {
  const source = sourceOf({
    ...KEYS,
    [SET]: 'x',
    [A]: `{{#each (lsdir "/")}}{{this}} {{/each}}{{exists "${B}"}}`,
  });
  const rig = await rigOf(source).start(stored('a', { subtrees: ['', SET] }), stored('b', { minEntries: 2 }));
  expect([rig.out('a'), rig.status('b').state]).toEqual(['web false', 'blocked']);
  expect(rig.status('b').lastError).not.toContain(SET);
  expect(isHookKey({ subtrees: [''], patterns: undefined }, A)).toBe(false);
});

test('a lost store blocks the files', async () => {
  const first = await rigOf(sourceOf(KEYS, 9)).start(stored('a'));
  await first.renderer.shutdown();
  const rig = await rigOf(sourceOf({}), { files: first.files }).start(stored('a'));
  expect([rig.out('a'), rig.status('a').state]).toEqual(['a 80', 'blocked']);
});

test('opting in reloads nothing, and a restart picks up a changed template', async () => {
  const source = sourceOf({});
  source.put(KEYS);
  const more = { reloadCmd: 'reload' };
  const disk = rigOf(source, {}, { '/c/templates/a.hbs': KEYS[A] }).template('a', KEYS[A] ?? '');
  await disk.start(resource('a', { ...more, subtrees: ['/web'] }));
  await disk.renderer.shutdown();
  const opted = await rigOf(source, { files: disk.files }).start(stored('a', more));
  expect([opted.commands, opted.status('a').state]).toEqual([[], 'up_to_date']);
  // Hosts don't compare a stored template, which is a key.
  expect(opted.renderer.status().declared[0]?.template).toBe('');
  await opted.renderer.shutdown();
  source.put({ [A]: `new ${PORT}` });
  const rig = await rigOf(source, { files: disk.files }).start(stored('a', more));
  expect([rig.out('a'), rig.commands]).toEqual(['new 80', ['reload']]);
  const why = await rig.renderer.why('/out/a', '', 10, false, true);
  expect([why.templateFiles, why.newest?.key]).toEqual([[A], A]);
  expect(why.templates.map(({ text }) => byteText(text))).toEqual([`new ${PORT}`]);
});

test('a new host renders the last good commit while a rollout waits', async () => {
  const source = sourceOf(KEYS);
  const good = source.snapshotNow();
  Object.assign(source, { history: { loadAt: async () => good, deletedAt: async () => undefined } });
  source.put({ [A]: 'harmful', '/web/port': null });
  const answer: SlotDecision = { status: 'pending', reason: 'waits', retryMs: 1_000, goodRevision: 1 };
  const slots = { onAvailable() {}, acquire: async () => answer, report: async () => {} };
  const rollout = { name: 'web', parallel: 1, healthyForMs: 0 };
  const rig = await rigOf(source, { slots }).start(stored('a', { service: SPEC, rollout }));
  expect(rig.out('a')).toBe('a 80');
});

test('only the store has templates', async () => {
  const store = sourceOf({ '/web/port': '80', [A]: `a ${PORT}` }, 5);
  const other = Object.assign(sourceOf({ [A]: 'other', [B]: 'other' }), { origin: 'file:a' });
  const source = Object.assign(new LayeredSource([store, other], store), {
    sendSnapshot() {
      for (const layer of [other, store]) {
        layer.find('there');
        layer.sendSnapshot();
      }
    },
  });
  const rig = await rigOf(source as unknown as ManualSource).start(stored('a'), stored('b'));
  other.put({ [A]: 'changed', [B]: 'changed' });
  await rig.renderer.idle();
  expect([rig.out('a'), rig.out('b')]).toEqual(['a 80', undefined]);
  store.put({ [A]: 'stored' });
  await rig.renderer.idle();
  expect(rig.out('a')).toBe('stored');
  expect(other.followed.flat()).not.toContain(SET);
  expect((await rigOf(other).start(stored('a'))).out('a')).toBeUndefined();
});

test('computed and optional partials, and helpers, are found', async () => {
  const files = new MemoryFiles(['/c/helpers', '/out', '/state']);
  files.put('/c/helpers/twice.js', 'exports.twice = (text) => text + text;');
  const text = '{{> (getv "/web/kind")}} {{#> extra}}none{{/extra}} {{twice "x"}}';
  const source = sourceOf({ '/web/kind': 'parts/one', [A]: text, [`${SET}/parts/one.hbs`]: '1' });
  const rig = await rigOf(source, { files }).start(stored('a'), stored('b'));
  expect(rig.out('a') ?? rig.status('a').lastError).toBe('1 none xx');
  await rig.put({ [`${SET}/parts/one.hbs`]: 'one', [B]: '{{#> extra}}none{{/extra}}' });
  expect([rig.out('a'), rig.out('b')]).toEqual(['one none xx', 'none']);
  await rig.put({ [`${SET}/extra.hbs`]: 'extra' });
  expect([rig.out('a'), rig.out('b')]).toEqual(['one extra xx', 'extra']);
});

test('a byte order mark is dropped, and all other bytes are kept', async () => {
  const text = byteText(Buffer.from(`\xef\xbb\xbf\xe9 ${PORT}\r\n`, 'latin1'));
  const source = sourceOf({ '/web/port': '80', [`${SET}/a.tmpl`]: text });
  const rig = await rigOf(source).start(stored('a', { src: 'a.tmpl' }));
  expect((await rig.files.read('/out/a'))?.content).toEqual(Buffer.from('\xe9 80\r\n', 'latin1'));
});

const rollbacksOf = (rig: Rig) =>
  (rig.renderer.status().resources[0]?.status?.reason?.steps ?? []).flatMap(({ command, operands }) =>
    command === 'rollback' ? [operands] : [],
  );

test("a file's rollback undoes the whole commit, and no more for a later change", async () => {
  const rig = await rigOf(sourceOf(KEYS), { options: { storeFlags: [] } }).start(stored('a'), stored('b'));
  await rig.put({ '/web/port': null, '/web/listen': '81', [B]: '{{getv "/web/listen"}}' });
  expect(rollbacksOf(rig)).toEqual([[B, '/web/listen', '/web/port']]);
  await rig.put({ ...KEYS, '/web/listen': null });
  await rig.put({ '/web/port': null, '/web/other': '1' });
  expect(rollbacksOf(rig)).toEqual([['/web/port']]);
});

test('no part of a commit is advised as a rollback after a restart, which hides its deletions', async () => {
  const source = sourceOf(KEYS);
  const before = await rigOf(source).start(stored('a'));
  await before.renderer.shutdown();
  source.put({ '/web/port': null, '/web/listen': '81', [A]: '{{#if' });
  const rig = await rigOf(source, { files: before.files, options: { storeFlags: [] } }).start(stored('a'));
  expect([rig.status('a').state, rollbacksOf(rig)]).toEqual(['failed', []]);
});

test('a check of a whole set fails for a template that was missing before', async () => {
  const rig = await rigOf(sourceOf(KEYS)).start(stored('a'), stored('new', { subtrees: ['/new', SET] }));
  expect((await rig.predict({ '/web/port': '81' })).findings).not.toContain('failed');
  expect((await rig.predict({ '/web/port': '81', [`${SET}/`]: null })).findings).toContain('failed');
});
