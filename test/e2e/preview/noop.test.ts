import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../support/child.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

describe('confetd --diff', () => {
  const noop = (directory: string, ...args: readonly string[]): Promise<Result> =>
    runConfetd(['file', '--file', 'keys.yaml', '--confdir', directory, ...args], { cwd: directory });
  const createConfdir = (): string => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/app.tmpl': '{{range gets "/*"}}{{base .Key}}={{.Value}}\n{{end}}',
      'conf.d/app.toml': '[template]\nsrc = "app.tmpl"\ndest = "app.out"\n',
      'keys.yaml': 'a: 1\nb: 2\nc: three\nd: 4\n',
      'app.out': 'a=1\nb=2\nc=3\nd=4\n',
    });
    return directory;
  };

  test('implies --noop; --diff-context and --color control the format', async () => {
    const directory = createConfdir();
    const whole = await noop(directory, '--diff');
    expect([whole.code, whole.stdout]).toEqual([
      0,
      `--- a${directory}/app.out\n+++ b${directory}/app.out\n@@ -1,4 +1,4 @@\n a=1\n b=2\n-c=3\n+c=three\n d=4\n`,
    ]);
    const bare = await noop(directory, '--onetime', '--noop', '--diff-context', '0');
    expect(bare.stdout).toContain('@@ -3,1 +3,1 @@\n-c=3\n+c=three\n');
    const colored = await noop(directory, '--noop', '--color', 'always');
    expect(colored.stdout).toContain('\u001b[32m+c=three\u001b[39m\n');
    expect(readFileSync(join(directory, 'app.out'), 'utf8')).toBe('a=1\nb=2\nc=3\nd=4\n');
  });

  test("noop in confd.toml writes nothing either, logs confd's line, and exits 1 if a file fails", async () => {
    const directory = createConfdir();
    writeFiles(directory, {
      'confd.toml': 'noop = true\n',
      'templates/bad.tmpl': '{{getv "/none"}}',
      'conf.d/bad.toml': '[template]\nsrc = "bad.tmpl"\ndest = "bad.out"\n',
    });
    const { code, stdout, stderr } = await noop(directory, '--onetime', '--config-file', 'confd.toml');
    expect([code, stdout]).toEqual([1, expect.stringContaining('+c=three\n')]);
    expect(stderr.match(/WARNING .*/g)).toEqual([
      `WARNING Noop mode enabled. ${directory}/app.out will not be modified`,
    ]);
    expect(readFileSync(join(directory, 'app.out'), 'utf8')).toBe('a=1\nb=2\nc=3\nd=4\n');
  });
});
