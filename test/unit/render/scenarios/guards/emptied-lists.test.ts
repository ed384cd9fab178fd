import { expect, test } from 'vitest';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';

function started(more = {}): Promise<Rig> {
  return new Rig({ source: sourceOf({ '/s/a': '1', '/s/b': '2', '/name': 'n' }) })
    .template('x', '?/name */s/* */spare/*')
    .start(resource('x', { ...WEB, ...more }));
}

async function warningsOf(rig: Rig, keys: Record<string, string | null>, options = {}) {
  const { problems, notices } = await rig.renderer.wait(await rig.put(keys), 1_000, options);
  expect(problems).toEqual([]);
  return notices.map(({ reason }) => reason?.code);
}

test.each([[['']], [['/name', '/s', '/spare']]])(
  'only the change that empties a list of a service gets a warning, with keys = %j',
  async (subtrees) => {
    const rig = await started({ subtrees });
    expect(await warningsOf(rig, { '/s/a': null })).toEqual([]);
    expect(await warningsOf(rig, { '/s/b': null })).toEqual(['KeysDeleted']);
    expect(await warningsOf(rig, { '/name': 'm' })).toEqual([]);
    expect(await warningsOf(rig, { '/name': null })).toEqual([]);
  },
);

test('a wait for all files has no such warning, which would fail it with --strict', async () => {
  expect(
    await warningsOf(await started(), { '/s/a': null, '/s/b': null }, { includesEarlier: true }),
  ).toEqual([]);
});

test('a file without a service has no such warning', async () => {
  expect(await warningsOf(await started({ service: undefined }), { '/s/a': null, '/s/b': null })).toEqual([]);
});

test('a file with min_entries = 0 has no such warning', async () => {
  expect(await warningsOf(await started({ mayBeEmpty: true }), { '/s/a': null, '/s/b': null })).toEqual([]);
});

test.each([
  ['?/name */s/*', true],
  ['*/s/* */spare/*', false],
])('the warning for %s names fail, and min_entries: %s', async (template, namesSetting) => {
  const rig = new Rig({ source: sourceOf({ '/s/a': '1', '/spare/a': '2' }) }).template('x', template);
  await rig.start(resource('x', WEB));
  await rig.put({ '/s/a': null });
  const { warning } = rig.status('x');
  expect(warning).toContain("call fail in the loop's {{else}}");
  expect(warning.includes('min_entries')).toBe(namesSetting);
});
