import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fails } from '../../../../../src/grading/index.ts';
import { verdictOf } from '../../../../../src/grading/verdict.ts';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../../../src/templates/engines/handlebars/engine.ts';
import { scratch } from '../../../../support/daemon.ts';
import { judgeChange, judgeRevision } from '../../../../support/judged-wait.ts';
import { DNS_UNANSWERED, FILE_KEPT } from '../../../../support/messages.ts';
import { eachReadFailing, MemoryFiles } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';

const TEMPLATES = {
  tmpl: '{{getv "/a"}}:{{range lookupIP "app"}} {{.}}{{end}}',
  hbs: '{{getv "/a"}}:{{#each (lookupIP "app")}} {{this}}{{/each}}',
};
type Extension = keyof typeof TEMPLATES;

/** A renderer with a real template engine. A name that `dns` lacks has no answer. */
function setUp(
  extension: Extension,
  text = TEMPLATES[extension],
  settings: ConstructorParameters<typeof Rig>[0] = {},
) {
  const templates = scratch();
  const srcPath = join(templates, `t.${extension}`);
  writeFileSync(srcPath, text);
  const files = new MemoryFiles([templates, '/out', '/state']);
  files.put(srcPath, text);
  const engine = new (extension === 'tmpl' ? GoTemplateEngine : HandlebarsEngine)(new NodeDisk());
  const deps = { engine: async () => engine };
  const rig = new Rig({ source: sourceOf({ '/a': '1' }), files, templates, deps, ...settings });
  const dns = new Map<string, readonly string[]>();
  const asked: string[] = [];
  rig.resolve = async (lookup) => {
    const host = 'host' in lookup ? lookup.host : '';
    asked.push(host);
    return dns.get(host) ?? Promise.reject(new Error('SERVFAIL'));
  };
  return { rig, dns, asked, file: (name: string) => resource(name, { srcPath, src: `t.${extension}` }) };
}

describe.each(['tmpl', 'hbs'] as const)('a lookup without an answer in a .%s file', (extension) => {
  test('gets the last answer, with one warning, and is retried every few seconds until DNS answers', async () => {
    const { rig, dns, asked, file } = setUp(extension);
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    dns.clear();
    const revision = await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2: 10.0.0.1');
    const { state, warning } = rig.status('x');
    expect(state).toBe('up_to_date');
    expect(warning).toContain('the addresses of app: SERVFAIL; the last answer is used');
    const { findings } = verdictOf(judgeChange(await rig.renderer.wait(revision, 1_000)));
    expect([false, true].map((strict) => findings.some((one) => fails(one, 'change', { strict })))).toEqual([
      false,
      true,
    ]);

    for (let retry = 0; retry < 20; retry++) await rig.advance(3_000);
    expect(rig.log.filter((line) => line.includes('SERVFAIL'))).toHaveLength(1);
    dns.set('app', ['10.0.0.2']);
    await rig.advance(3_000);
    expect(rig.out('x')).toBe('2: 10.0.0.2');
    expect(rig.status('x').warning).toBe('');
    asked.length = 0;
    await rig.advance(30_000);
    expect(asked).toEqual(['app']);
  });

  test.each([
    [false, ['failed']],
    [true, ['warned']],
  ])('fails a wait for all files, unless that accepts old files (%s)', async (acceptsOldFiles, findings) => {
    const { rig, dns, file } = setUp(extension);
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    dns.clear();
    const options = { includesEarlier: true, acceptsOldFiles };
    const waited = await rig.renderer.wait(await rig.put({ '/a': '2' }), 1_000, options);
    expect(verdictOf(judgeRevision(waited, {}, options)).findings).toEqual(findings);
  });

  test('gets the answer that another file has had', async () => {
    const { rig, dns, file } = setUp(extension);
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    dns.clear();
    await rig.configure(file('x'), file('y'));
    await rig.renderer.idle();
    expect(rig.out('y')).toBe('1: 10.0.0.1');
  });

  test('keeps and fails an existing file if there is no last answer, and its retries do not slow down', async () => {
    const { rig, dns, file } = setUp(extension);
    rig.files.put('/out/x', 'old');
    await rig.start(file('x'));
    for (let retry = 0; retry < 20; retry++) await rig.advance(3_000);
    expect(rig.out('x')).toBe('old');
    expect(rig.status('x')).toMatchObject({
      state: 'failed',
      lastError: expect.stringContaining(`SERVFAIL; ${FILE_KEPT}`),
    });
    dns.set('app', ['10.0.0.1']);
    await rig.advance(3_000);
    expect(rig.out('x')).toBe('1: 10.0.0.1');
  });

  test("keeps an existing file that can't be read for a moment", async () => {
    for (const fail of eachReadFailing('/out/x')) {
      const { rig, file } = setUp(extension);
      rig.files.put('/out/x', 'old');
      rig.files.fail = fail;
      await rig.start(file('x'));
      expect(rig.out('x')).toBe('old');
    }
  });

  test('is not confused with a name that does not exist', async () => {
    const { rig, dns, file } = setUp(extension);
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    dns.set('app', []);
    await rig.put({ '/a': '2' });
    expect([rig.out('x'), rig.status('x').warning]).toEqual(['2:', '']);
  });

  test('does not name the host if the file is sensitive', async () => {
    const { rig, dns, file } = setUp(extension, undefined, { isWorldReadable: () => false });
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    dns.clear();
    await rig.put({ '/a': '2' });
    expect(rig.status('x').warning).toContain(`${DNS_UNANSWERED}: [redacted`);
    expect(rig.log.join('\n')).not.toContain('addresses of app');
  });
});

describe('with neither a last answer nor a file', () => {
  test('a Go template gets an empty list, for as long as the file is the one that it has created', async () => {
    const { rig, file } = setUp('tmpl');
    await rig.start(file('x'));
    await rig.advance(3_000);
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2:');
    expect(rig.status('x')).toMatchObject({
      state: 'up_to_date',
      warning: expect.stringContaining('an empty list'),
    });
    rig.files.put('/out/x', 'servers');
    await rig.advance(3_000);
    expect([rig.out('x'), rig.status('x').state]).toEqual(['servers', 'failed']);
  });

  test.each([
    ['hbs', TEMPLATES.hbs, false],
    ['tmpl', TEMPLATES.tmpl, true],
    ['tmpl', '{{index (lookupIP "app") 0}}', false],
  ] as const)('.%s fails, and names the cause: %s, strict: %s', async (extension, text, strict) => {
    const { rig, file } = setUp(extension, text, { options: { strict } });
    await rig.start(file('x'));
    expect(rig.out('x')).toBeUndefined();
    expect(rig.status('x')).toMatchObject({ warning: '', lastError: expect.stringContaining('SERVFAIL') });
  });
});

test('a lookup in a branch that the template does not take needs no answer', async () => {
  const { rig, dns, file } = setUp('tmpl', '{{with lookupIP "app"}}{{.}}{{else}}{{lookupIP "spare"}}{{end}}');
  dns.set('app', ['10.0.0.1']);
  rig.files.put('/out/x', 'old');
  await rig.start(file('x'));
  expect([rig.out('x'), rig.status('x').warning]).toEqual(['[10.0.0.1]', '']);
});

describe('a name that DNS answers', () => {
  test('is looked up every 30 s, once for all files, which are rendered only if the answer differs', async () => {
    const { rig, dns, asked, file } = setUp('tmpl');
    dns.set('app', ['10.0.0.1', '10.0.0.2']);
    await rig.start(file('x'), file('y'));
    asked.length = 0;
    dns.set('app', ['10.0.0.2', '10.0.0.1']);
    await rig.advance(30_000);
    expect(asked).toEqual(['app']);
    for (const address of ['10.0.0.3', '10.0.0.4', '10.0.0.5']) {
      dns.set('app', [address]);
      await rig.advance(30_000);
      expect([rig.out('x'), rig.out('y')]).toEqual([`1: ${address}`, `1: ${address}`]);
    }
    expect(rig.status('x').warning).toBe('');
  });

  test('is looked up once for several callers, whose wait for an older revision includes the result', async () => {
    const { rig, dns, asked, file } = setUp('tmpl');
    dns.set('app', ['10.0.0.1']);
    await rig.start(file('x'));
    const revision = await rig.put({ '/a': '2' });
    await rig.put({ '/a': '3' });
    asked.length = 0;
    await Promise.all([rig.renderer.repeatLookups(), rig.renderer.repeatLookups()]);
    expect(asked).toEqual(['app']);
    dns.set('app', ['10.0.0.2']);
    const repeated = rig.renderer.repeatLookups();
    await rig.advance(200);
    await rig.clock.yield();
    expect(asked).toEqual(['app']);
    await rig.advance(50);
    await repeated;
    await rig.renderer.wait(revision, 1_000, { includesEarlier: true });
    expect(rig.out('x')).toBe('3: 10.0.0.2');
  });
});
