import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { NO_RESOURCES, UNKNOWN_SELECTOR } from '../../support/messages.ts';
import { reasonPattern } from '../../support/reasons.ts';
import { confdir, render } from './confdir.ts';

describe('confetd render --mock', () => {
  test('prints a single file verbatim, and several files with headers', async () => {
    const directory = confdir();
    const one = await render(directory, '--mock', 'keys.yaml', 'app.toml');
    expect([one.code, one.stdout, one.stderr]).toEqual([0, 'port=80\n', '']);
    const all = await render(directory, '--mock', 'keys.yaml');
    expect([all.code, all.stdout]).toEqual([
      0,
      `==> ${directory}/app.out <==\nport=80\n\n==> ${directory}/one.site <==\none: first\n\n==> ${directory}/two.site <==\ntwo: second\n`,
    ]);
  });

  test('selects by absolute or relative destination, also for for_each items, and lists candidates if none matches', async () => {
    const directory = confdir();
    expect((await render(directory, '--mock', 'keys.yaml', `${directory}/two.site`)).stdout).toBe(
      'two: second\n',
    );
    expect((await render(directory, 'one.site', '--mock', 'keys.yaml')).stdout).toBe('one: first\n');
    const { code, stdout, stderr } = await render(directory, '--mock', 'keys.yaml', 'three.site');
    expect([code, stdout]).toEqual([1, '']);
    expect(stderr).toContain(`three.site ${UNKNOWN_SELECTOR} conf.d: expected one of`);
    expect(stderr).toContain(`${directory}/one.site (sites.toml)`);
  });

  test('--diff compares content and mode with the disk; --exit-code reports whether anything would change', async () => {
    const directory = confdir();
    writeFileSync(join(directory, 'app.out'), 'port=79\n');
    writeFiles(directory, {
      'conf.d/app.toml': `[template]\nsrc = "app.hbs"\ndest = "${directory}/app.out"\nprefix = "/app"\nmode = "0600"\n`,
    });
    chmodSync(join(directory, 'app.out'), 0o644);
    const diff = await render(
      directory,
      '--mock',
      'keys.yaml',
      '--diff',
      '--reveal',
      '--exit-code',
      'app.out',
    );
    expect([diff.code, diff.stderr]).toEqual([2, '']);
    expect(diff.stdout).toBe(
      `# ${directory}/app.out: mode 0644 becomes 0600\n--- a${directory}/app.out\n+++ b${directory}/app.out\n@@ -1,1 +1,1 @@\n-port=79\n+port=80\n`,
    );
    const plain = await render(directory, '--mock', 'keys.yaml', '--diff', 'app.out');
    expect(plain.code).toBe(0);
    writeFileSync(join(directory, 'app.out'), 'port=80\n');
    chmodSync(join(directory, 'app.out'), 0o600);
    const same = await render(directory, '--mock', 'keys.yaml', '--diff', '--exit-code', 'app.out');
    expect([same.code, same.stdout]).toEqual([0, '']);
    expect(same.stderr).toBe('confetd: nothing would change: 1 file is up to date with keys.yaml\n');
  });

  test("--color always colors the output, which a pipe otherwise doesn't get", async () => {
    const directory = confdir();
    const colored = await render(directory, '--mock', 'keys.yaml', '--diff', '--color', 'always', 'app.out');
    expect(colored.stdout).toContain('\u001b[32m+port=80\u001b[39m');
    const piped = await render(directory, '--mock', 'keys.yaml', '--diff', 'app.out');
    expect(piped.stdout).toContain('\n+port=80\n');
    expect(piped.stdout).not.toContain('\u001b');
  });

  test('reports a guard that would block the file, and prints the blocked content', async () => {
    const directory = confdir({
      'conf.d/guarded.toml':
        '[template]\nsrc = "app.hbs"\ndest = "guarded.out"\nprefix = "/app"\nmin_entries = 5\n',
    });
    const text = await render(directory, '--mock', 'keys.yaml', 'guarded.toml');
    expect([text.code, text.stdout]).toEqual([1, 'port=80\n']);
    const tooFew = reasonPattern({ code: 'TooFewKeys', minimum: 5, count: 1, keys: ['/app'] });
    expect(text.stderr).toMatch(new RegExp(`guarded\\.out: blocked: ${tooFew.source}`));
    const diff = await render(directory, '--mock', 'keys.yaml', '--diff', 'guarded.toml');
    expect([diff.code, diff.stdout]).toEqual([1, '']);
  });

  test('fails at once if a required backend flag is missing', async () => {
    // The timer of --timeout must not keep the process alive.
    const { code, stderr } = await render(confdir(), 'file', '--timeout', '1h');
    expect([code, stderr]).toEqual([1, expect.stringContaining('the file backend needs --file PATH')]);
  });

  test('a directory without resources fails without contacting the store', async () => {
    const directory = scratch();
    const empty = await render(directory, '--node', '127.0.0.1:1');
    expect([empty.code, empty.stdout]).toEqual([1, '']);
    expect(empty.stderr).toContain('there is no resource');
    const named = await render(directory, '--node', '127.0.0.1:1', 'x');
    expect([named.code, named.stderr]).toEqual([1, expect.stringContaining(NO_RESOURCES)]);
  });

  test('an invalid file in conf.d fails a full render, but not the render of a valid resource', async () => {
    const directory = confdir({ 'conf.d/broken.toml': '[template]\nsrc = 3\n' });
    const all = await render(directory, '--mock', 'keys.yaml');
    expect([all.code, all.stdout.startsWith('==>')]).toEqual([1, true]);
    expect(all.stderr).toMatch(/broken\.toml:2:\d+: /);
    expect(await render(directory, '--mock', 'keys.yaml', 'app.out')).toMatchObject({
      code: 0,
      stdout: 'port=80\n',
    });
  });

  test('--output json prints one document with files, status, text or diff, and errors with their positions', async () => {
    const directory = confdir({
      'templates/bad.hbs': 'x\n{{getv "/none"}}\n',
      'conf.d/bad.toml': '[template]\nsrc = "bad.hbs"\ndest = "bad.out"\n',
    });
    const { code, stdout } = await render(directory, '--mock', 'keys.yaml', '--output', 'json');
    expect(code).toBe(1);
    const document: unknown = JSON.parse(stdout);
    expect(document).toMatchObject({
      ok: false,
      revision: 1,
      files: [
        { dest: `${directory}/app.out`, resource: 'app', status: 'rendered', text: 'port=80\n', errors: [] },
        {
          dest: `${directory}/bad.out`,
          file: `${directory}/conf.d/bad.toml`,
          status: 'failed',
          errors: [{ file: `${directory}/templates/bad.hbs`, line: 2, column: 3 }],
        },
        { dest: `${directory}/one.site`, resource: 'sites[/one]' },
        { dest: `${directory}/two.site` },
      ],
    });
    const diff = await render(directory, '--mock', 'keys.yaml', '--output', 'json', '--diff', 'app.out');
    expect(JSON.parse(diff.stdout)).toMatchObject({
      ok: true,
      files: [{ status: 'would change', diff: expect.stringContaining('+port=80\n') }],
    });
    const missing = await render(directory, '--mock', 'none.yaml', '--output', 'json');
    expect(missing.code).toBe(1);
    expect(JSON.parse(missing.stdout)).toMatchObject({ ok: false, files: [], errors: [{ line: 0 }] });
  });
});
