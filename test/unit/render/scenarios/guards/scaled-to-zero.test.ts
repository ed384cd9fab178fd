import { describe, expect, test } from 'vitest';
import { Status_State as State } from '../../../../../src/proto/generated/render.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { terminal } from '../../../../../src/render/status/terminal.ts';
import { HandlebarsEngine } from '../../../../../src/templates/engines/handlebars/engine.ts';
import { readOnlyDisk } from '../../../templates/support.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const TEMPLATE = 'web={{#each web}}{{this}}{{/each}} api={{#each api}}{{this}}{{/each}}';
const LB = resource('lb', { prefix: '/lb', subtrees: ['/lb'] });
const ADVICE = 'add an {{else}} part if the list may be empty';
const { signal } = new AbortController();

/** Returns a rig with the real Handlebars, and a function that replaces its template. */
function setUp(keys: Readonly<Record<string, string>> = { '/lb/web/a': '1', '/lb/api/a': '2' }) {
  const texts: Record<string, string> = {};
  const deps = { engine: async () => new HandlebarsEngine(readOnlyDisk(texts)) };
  const rig = new Rig({ source: sourceOf(keys), deps });
  const write = (text: string): void => {
    texts[LB.srcPath] = text;
    rig.template('lb', text);
  };
  write(TEMPLATE);
  return { rig, write };
}

describe('a loop without an else part over a directory without keys', () => {
  test('is empty in a daemon, which notes it, and keeps following the other keys', async () => {
    const rig = await setUp().rig.start(LB);
    await rig.put({ '/lb/api/a': null });
    expect((await rig.wait(await rig.put({ '/lb/web/a': '3' }), 1_000)).errors).toEqual([]);
    expect(rig.out('lb')).toBe('web=3 api=');
    expect(rig.status('lb').status).toMatchObject({
      state: State.UP_TO_DATE,
      warnings: [{ code: 'TemplateMistake', isExpected: true, message: expect.stringContaining(ADVICE) }],
    });
    await rig.put({ '/lb/api/b': '4' });
    expect([rig.out('lb'), rig.status('lb').status?.warnings]).toEqual(['web=3 api=4', []]);
  });

  test('is empty on a new host', async () => {
    const rig = await setUp({ '/lb/web/a': '1' }).rig.start(LB);
    expect(rig.out('lb')).toBe('web=1 api=');
  });

  test("doesn't empty the file after an edit has misspelled the list", async () => {
    const { rig, write } = setUp();
    await rig.start(LB);
    write(TEMPLATE.replace('each api', 'each apj'));
    await rig.configure(LB);
    await rig.renderer.idle();
    expect([rig.out('lb'), rig.status('lb').status?.reason?.code]).toEqual(['web=1 api=2', 'KeysMissing']);
  });

  test.each(['/state', undefined])('is empty in a one-shot; state directory: %s', async (stateDirectory) => {
    const { rig } = setUp({ '/lb/web/a': '1' });
    const settings = { templates: '/c/templates', stateDirectory, signal };
    const { files } = await renderOnce([LB], rig.source, rig.deps, settings);
    expect([files[0]?.error, rig.out('lb')]).toEqual(['', 'web=1 api=']);
  });

  describe('in the output of a one-shot', () => {
    async function printed(rig: Rig): Promise<readonly string[]> {
      const lines: string[] = [];
      const onEvent = terminal({ write: (text) => lines.push(text), color: false, cwd: '/' });
      const settings = { templates: '/c/templates', stateDirectory: undefined, onEvent, signal };
      expect((await renderOnce([LB], rig.source, rig.deps, settings)).ok).toBe(true);
      return lines;
    }

    test('is a note when the file changes, and not while it stays the same', async () => {
      const { rig } = setUp({ '/lb/web/a': '1' });
      rig.files.put(LB.dest, 'web=1 api=2');
      expect(await printed(rig)).toEqual([
        expect.stringContaining('written'),
        expect.stringMatching(/^\/out\/lb +note .*"\/lb\/api".*if the list may be empty\n$/),
      ]);
      expect(await printed(rig)).toEqual([]);
    });

    test('is no note once the loop has an else part', async () => {
      const { rig, write } = setUp({ '/lb/web/a': '1' });
      write('{{#each api}}{{this}}{{else}}none{{/each}}');
      expect(await printed(rig)).toEqual([expect.stringContaining('created')]);
    });

    test('is only a warning beside a similar name', async () => {
      const { rig } = setUp({ '/lb/wbe/a': '1', '/lb/api/a': '2' });
      expect(await printed(rig)).toEqual([
        expect.stringMatching(/^\/out\/lb +warning /),
        expect.stringContaining('created'),
      ]);
    });
  });

  test('is a note in a check', async () => {
    const rig = await setUp().rig.start(LB);
    expect(await rig.predict({ '/lb/api/a': null })).toMatchObject({
      files: [{ note: expect.stringContaining(ADVICE) }],
      findings: [],
    });
  });
});

describe('a near miss', () => {
  const loop = (pattern: string) => `{{#each (gets "${pattern}")}}{{value}}{{/each}}`;

  test('makes a warning of a loop without keys', async () => {
    const rig = await setUp({ '/lb/wbe/a': '1', '/lb/api/a': '2' }).rig.start(LB);
    expect(rig.status('lb').status?.warnings).toMatchObject([{ code: 'TemplateMistake', isExpected: false }]);
  });

  test.each([
    ['/lb/apis/a', true],
    ['/lb/api/b/addr', true],
    ['/lb/prot', true],
    ['/lb/blog/host', false],
    ['/other', false],
  ])('of the unread key %s: %s', async (key, isNear) => {
    const { rig, write } = setUp();
    write(`${loop('/api/*')}{{getv "/port" "80"}}`);
    await rig.start(LB);
    expect(await rig.wait(await rig.put({ [key]: '1' }), 1_000, { keys: [key] })).toMatchObject({
      unreadKeys: [key],
      nearMisses: isNear ? [key] : [],
    });
  });

  test.each([
    [loop('/wbe/*'), ['KeyMisspelled']],
    [loop('/deep/*'), ['KeyMisspelled']],
    ['{{#each wbe}}x{{else}}none{{/each}}', ['KeyMisspelled']],
    [loop('/deny/*'), []],
    [loop('/web/*') + loop('/web2/*'), []],
  ])('at a takeover with %s gives %j', async (text, codes) => {
    const { rig, write } = setUp({ '/lb/web/a': '1', '/lb/deep/a/addr': '2', '/lb/port': '80' });
    write(`{{port}} ${text}`);
    rig.files.put(LB.dest, 'by hand');
    await rig.start(LB);
    const { notices } = await rig.wait(await rig.put({ '/lb/port': '81' }), 1_000, { includesEarlier: true });
    expect([rig.out('lb'), notices.map(({ reason }) => reason?.code)]).toEqual([
      expect.stringMatching(/^81/),
      codes,
    ]);
  });
});
