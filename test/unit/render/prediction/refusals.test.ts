import { expect, onTestFinished, test, vi } from 'vitest';
import type { Resource } from '../../../../src/render/confdir/index.ts';
import { FileRenderer } from '../../../../src/render/desired/file/file-renderer.ts';
import { FileSet } from '../../../../src/render/desired/file/file-set.ts';
import { GoTemplateEngine } from '../../../../src/templates/engines/gotemplate/engine.ts';
import { readOnlyDisk } from '../../templates/support.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

const SERVERS = '{{range validGets "/web/*" "ip:port"}}{{.Value}}{{end}}';
const FIELDS = '{{range validGets "/web/*" "address=ip:port weight=1..9"}}{{.Value}}{{end}}';
const PORT = '{{validGetv "/port" "port" "80"}}';

/** Starts a renderer with a file for each template. `rejecting` names the templates that reject a value. */
async function setUp(templates: Record<string, string>, keys = {}, more: Partial<Resource> = {}) {
  const texts: Record<string, string> = {};
  const deps = { engine: async () => new GoTemplateEngine(readOnlyDisk(texts)) };
  const rig = new Rig({ source: sourceOf({ '/other': '1', ...keys }), deps });
  const write = (name: string, text: string): void => {
    texts[resource(name).srcPath] = text;
    rig.template(name, text);
  };
  for (const [name, text] of Object.entries(templates)) write(name, text);
  const resources = Object.keys(templates).map((name) => resource(name, more));
  await rig.start(...resources);
  const rejecting = async (key: string, value: string): Promise<string> => {
    const rejections = await rig.refusals({ [key]: value });
    return [...new Set(rejections.map(({ template }) => template))].join();
  };
  return { rig, write, resources, rejecting };
}

test.each([
  ['the first key of a list', { a: SERVERS }, '/web/a', '10.0.0.1', 'a.hbs'],
  ['a key with a default', { a: PORT }, '/port', '', 'a.hbs'],
  ['an invalid name', { a: SERVERS }, '/web/a b', '10.0.0.1:80', 'a.hbs'],
  ['a key without its slash', { a: SERVERS }, 'web/a', 'x', 'a.hbs'],
  [
    'each template that rejects it',
    { a: PORT, b: PORT, c: '{{getv "/port" ""}}' },
    '/port',
    'x',
    'a.hbs,b.hbs',
  ],
  ['an invalid field of a directory', { a: FIELDS }, '/web/a/address', '10.0.0.1', 'a.hbs'],
  ['the first of two fields', { a: FIELDS }, '/web/a/weight', '3', ''],
  ['a valid value', { a: SERVERS }, '/web/a', '10.0.0.1:80', ''],
  ['a key beside the pattern', { a: SERVERS }, '/web/a/b', 'x', ''],
  ['a key that templates never see', { a: SERVERS }, '/web/..', 'x', ''],
  ['the type of another file', { a: SERVERS, b: '{{validGets "/*/a" "ip"}}' }, '/web/a', '10.0.0.1', 'a.hbs'],
  [
    'another type of the same file',
    { a: `${PORT}{{validGetv "/port" "name" "a"}}` },
    '/port',
    'http',
    'a.hbs',
  ],
  ['a call of fail', { a: '{{if exists "/on"}}{{fail "no"}}{{end}}' }, '/on', '1', 'a.hbs'],
  ['invalid JSON', { a: '{{(json (getv "/j" "{}")).a}}' }, '/j', '{', 'a.hbs'],
  ['the first of two missing keys', { a: '{{getv "/a"}} {{getv "/b"}}' }, '/a', '1', ''],
  [
    'a value that a condition exempts',
    { a: `{{if ne (getv "/port" "") "off"}}${PORT}{{end}}` },
    '/port',
    'off',
    '',
  ],
])('the verdict on %s', async (_, templates, key, value, expected) => {
  const { rig, rejecting } = await setUp(templates);
  const before = rig.renderer.status().resources;
  expect(await rejecting(key, value)).toBe(expected);
  expect(rig.renderer.status().resources).toEqual(before);
});

const APPS =
  '{{range validLsdir "/apps"}}{{range validGets (printf "/apps/%s/web/*" .) "ip:port"}}{{end}}{{end}}';
const ITEM = '{{range validGets (printf "%s/web/*" (getenv "CONFETD_ITEM")) "ip:port"}}{{end}}';
const FOR_EACH = {
  dest: '/out/{{name}}',
  forEach: { glob: '/apps/*', root: '/apps', subtrees: [''], prune: true },
};

test.each([
  ['directory', APPS, {}],
  ['item', ITEM, FOR_EACH],
])('the first key of a new %s is judged too', async (_, template, more) => {
  const { rig, rejecting } = await setUp({ a: template }, {}, more);
  for (const app of ['first', 'second']) {
    expect(await rejecting(`/apps/${app}/web/a`, '10.0.0.1')).toBe('a.hbs');
    expect(await rejecting(`/apps/${app}/web/a`, '10.0.0.1:80')).toBe('');
    expect(await rejecting(`/apps/${app}/note`, 'x')).toBe('');
    await rig.put({ [`/apps/${app}/web/a`]: '10.0.0.1:80' });
  }
});

test.each([
  ['a skipped directory', APPS, {}, '/apps/a b/web/a'],
  ['a skipped item', ITEM, FOR_EACH, '/apps/a b/web/a'],
  [
    'an item that lacks a key',
    `{{getv (printf "/%s" (getenv "CONFETD_NAME"))}}${ITEM}`,
    FOR_EACH,
    '/apps/a/b',
  ],
])('%s does not hide the type of a new one', async (_, template, more, key) => {
  const keys = { [key]: '10.0.0.1:80', '/first': '', '/second': '' };
  const { rig, rejecting } = await setUp({ a: template }, keys, more);
  expect(await rejecting('/apps/first/web/a', '10.0.0.1')).toBe('a.hbs');
  await rig.put({ '/apps/first/web/a': '10.0.0.1:80' });
  expect(await rejecting('/apps/second/web/a', '10.0.0.1')).toBe('a.hbs');
  expect(await rejecting('/apps/second/web/a', '10.0.0.1:80')).toBe('');
});

test.each([
  ['skipped directories', APPS, {}, 'a b', 300],
  // Each of these may read any key, so each search finds them all.
  ['items whose template is broken', '{{if}', FOR_EACH, 'a', 20],
])('the searches for readers are few among %s', async (_, template, more, name, length) => {
  const keys = Array.from({ length }, (_, index) => [`/apps/${name}${index}/web/a`, '10.0.0.1:80']);
  const { rig } = await setUp({ a: template }, Object.fromEntries(keys), more);
  const search = vi.spyOn(FileSet.prototype, 'candidates');
  onTestFinished(() => search.mockRestore());
  expect(await rig.refusals({ '/apps/new/web/a': '10.0.0.1:80' })).toEqual([]);
  expect(search).toHaveBeenCalledTimes(1);
});

test('a new directory is not refused for the type of another one', async () => {
  const template = `{{range validLsdir "/apps"}}{{validGetv (printf "/apps/%s/a" .) (ternary "port" "ip" (eq . "old"))}}{{end}}`;
  const { rejecting } = await setUp({ a: template }, { '/apps/old/a': '80' });
  expect(await rejecting('/apps/new/a', '10.0.0.1')).toBe('');
  expect(await rejecting('/apps/new/a', 'x')).toBe('a.hbs');
});

test('a validation covers only the keys that its resource sees', async () => {
  const { rejecting } = await setUp({ a: SERVERS }, {}, { prefix: '/lb', subtrees: ['/lb/web/a'] });
  expect(await rejecting('/lb/web/a', 'x')).toBe('a.hbs');
  for (const key of ['/web/a', '/lb/web/b']) expect(await rejecting(key, 'x')).toBe('');
});

test('a template that fails early keeps the validations of its last complete render, until it is edited', async () => {
  const { rig, write, resources, rejecting } = await setUp({ a: PORT + SERVERS });
  await rig.put({ '/port': 'x' });
  expect(await rejecting('/web/a', 'x')).toBe('a.hbs');
  write('a', `${PORT}{{gets "/web/*"}}`);
  await rig.configure(...resources);
  await rig.renderer.idle();
  expect(await rejecting('/web/a', 'x')).toBe('');
});

test('a rejection says if it comes from the last valid version of a broken template', async () => {
  const { rig, write, resources } = await setUp({ a: PORT, b: PORT });
  const blamed = async (text: string): Promise<string[]> => {
    write('a', text);
    await rig.configure(...resources);
    const rejections = await rig.refusals({ '/port': 'x' });
    const ofBroken = rejections.filter(({ problem }) => /on disk has an error.*last valid/.test(problem));
    return [...new Set(ofBroken.map(({ template }) => template))];
  };
  expect(await blamed('{{validGetv (}}')).toEqual(['a.hbs']);
  expect(await blamed(`${PORT}\n`)).toEqual([]);
});

test("a broken edit of a template doesn't change the reason that a prediction gives", async () => {
  const { rig, write, resources } = await setUp(
    { a: '{{getv "/web/a"}}' },
    { '/web/a': '1' },
    { subtrees: ['/web'], minEntries: 1 },
  );
  const loadAt = (_: unknown, revision: number) =>
    sourceOf(revision < 5 ? { '/web/a': '1' } : {}, revision).load();
  Object.assign(rig.renderer.source, { history: { loadAt } });
  const request = {
    keys: [{ key: '/web/a', value: undefined }],
    purpose: 'preview',
    pastRevision: 5,
  } as const;
  const predicted = async () => {
    const { files } = await rig.renderer.describeChange(request, 0, new AbortController().signal);
    return files.map(({ problem }) => problem?.code);
  };
  expect(await predicted()).toEqual(['TooFewKeys']);
  write('a', '{{getv (}}');
  await rig.configure(...resources);
  expect(await predicted()).toEqual(['TooFewKeys']);
});

test("a reload that hangs doesn't delay the verdict, and the edits behind it count", async () => {
  const { rig, write, resources, rejecting } = await setUp({ a: SERVERS }, {}, { reloadCmd: 'reload' });
  await new Promise<void>((onReload) => {
    rig.onRun = () => new Promise(() => onReload());
    rig.source.put({ '/web/a': '10.0.0.1:80' });
  });
  write('a', SERVERS.replace('ip:port', 'ip'));
  await rig.configure(...resources);
  const verdicts = Promise.all([rejecting('/web/b', '10.0.0.2'), rejecting('/web/b', 'x')]);
  expect(await verdicts).toEqual(['', 'a.hbs']);
});

const LIST = '{{range gets "/web/*"}}server {{.Value}};{{end}}';
const BAD = { '/web/a': '1\n2', '/web/b': '3\n4' };

test.each([
  ['a bad value', LIST, {}, { '/web/c': '5\n6' }, true],
  ['a bad name', '{{range ls "/web"}}server {{.}};{{end}}', {}, { '/web/c\nd': '1' }, true],
  ['a computed value', 'a {{base64Decode (getv "/a" "")}};', {}, { '/a': 'YQpi' }, true],
  ['a further bad value', LIST, BAD, { '/web/c': '5\n6' }, true],
  ['a copy of a bad value', LIST, BAD, { '/web/c': '1\n2' }, true],
  ['a bad value in the place of another', LIST, BAD, { '/web/a': '5\n6' }, true],
  ['a repair beside a new bad value', LIST, BAD, { '/web/a': '1', '/web/c': '5\n6' }, true],
  ['a switch that breaks a working file', `{{if exists "/on"}}${LIST}{{end}}`, BAD, { '/on': '' }, true],
  ['a good value beside bad ones', LIST, BAD, { '/web/c': '5' }, false],
  ['the repair of one of two values', LIST, BAD, { '/web/b': '3' }, false],
  ['the repair of a part of a printed list', 'a {{getvs "/web/*"}};', BAD, { '/web/b': '3' }, false],
  ['a deletion', LIST, BAD, { '/web/a': null }, false],
  ['a missing key that has hidden bad values', `{{getv "/a"}}${LIST}`, BAD, { '/a': '1' }, false],
  [
    'an entry that prints a bad value once more',
    '{{range ls "/web"}}a {{getv "/web/a"}};{{end}}',
    BAD,
    { '/web/c': '5' },
    false,
  ],
  [
    'a bad value that the same change hides',
    `{{if exists "/other"}}${LIST}{{end}}`,
    {},
    { ...BAD, '/other': null },
    false,
  ],
])('whether a change is refused for its syntax: %s', async (_, template, keys, change, isRefused) => {
  const { rig } = await setUp({ a: template }, keys);
  const rejections = await rig.refusals(change);
  expect(rejections.map(({ problem }) => problem)).toEqual(
    isRefused ? [expect.stringContaining('would be read as syntax')] : [],
  );
});

test("a new item is refused for its own value, but not for somebody else's", async () => {
  const template = 'a {{getv "/web/a"}} {{getv (printf "%s/a" (getenv "CONFETD_ITEM"))}};';
  const { rejecting } = await setUp({ a: template }, BAD, FOR_EACH);
  expect(await rejecting('/apps/new/a', '5\n6')).toBe('a.hbs');
  expect(await rejecting('/apps/new/a', '5')).toBe('');
});

test('a bad value is traced to its key below a prefix', async () => {
  const { rejecting } = await setUp(
    { a: LIST },
    { '/lb/web/a': '1\n2' },
    { prefix: '/lb', subtrees: ['/lb'] },
  );
  expect(await rejecting('/lb/web/b', '3\n4')).toBe('a.hbs');
});

test('only the files that read a key are rendered', async () => {
  const keys = Object.fromEntries(['a', 'b', 'c'].map((app) => [`/apps/${app}/web/a`, '10.0.0.1:80']));
  const { rig } = await setUp({ a: ITEM }, keys, FOR_EACH);
  const render = vi.spyOn(FileRenderer.prototype, 'render');
  onTestFinished(() => render.mockRestore());
  await rig.refusals({ '/apps/b/web/a': '10.0.0.2:80' });
  expect(render).toHaveBeenCalledTimes(1);
});
