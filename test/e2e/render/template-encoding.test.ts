import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Daemon, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

describe.each([
  ['tmpl', '{{include "part.tmpl"}}'],
  ['hbs', '{{> part}}'],
])('a .%s template and its partial in Latin-1', (extension, include) => {
  const template = `templates/main.${extension}`;

  function createConfdir(): string {
    const cwd = scratch();
    writeFiles(cwd, {
      'conf.d/a.toml': `[template]\nsrc = "main.${extension}"\ndest = "${cwd}/out"\nkeys = ["/a"]\n`,
      [template]: '',
    });
    writeFileSync(join(cwd, template), `caf\xe9=${include}`, 'latin1');
    writeFileSync(join(cwd, `templates/part.${extension}`), '\xfc{{getv "/a"}}', 'latin1');
    return cwd;
  }
  const output = (cwd: string, name = 'out'): string => readFileSync(join(cwd, name), 'latin1');

  test('are validated, previewed and rendered byte for byte', async () => {
    const cwd = createConfdir();
    const confetd = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runConfetd(args, { cwd, env: { A: '1' } });
      expect(code, stderr).toBe(0);
      return stdout;
    };
    await confetd('validate', '--strict', '--confdir', cwd);
    const { files } = JSON.parse(await confetd('render', 'env', '--confdir', cwd, '--output', 'json'));
    expect(atob(files[0].base64)).toBe('caf\xe9=\xfc1');
    await confetd('render', 'env', '--template', `${template}:single`);
    expect(output(cwd, 'single')).toBe('caf\xe9=\xfc1');
    await confetd('env', '--onetime', '--confdir', cwd);
    expect(output(cwd)).toBe('caf\xe9=\xfc1');
  });

  test('are saved as the last valid version, which a restart falls back to', async () => {
    const cwd = createConfdir();
    const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
    await daemon.confetctl('put', '--wait', '/a', '1');
    await daemon.stop();
    writeFiles(cwd, { [template]: '{{' });
    await daemon.restart();
    await daemon.confetctl('put', '--wait', '/a', '2');
    expect(output(cwd)).toBe('caf\xe9=\xfc2');
    await daemon.stop();
  });
});
