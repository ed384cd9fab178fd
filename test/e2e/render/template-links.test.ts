import { readFileSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';

test('a template behind a link that is switched is used with the next change of a key', async () => {
  const directory = scratch();
  const at = (name: string): string => join(directory, name);
  writeFiles(directory, {
    'v1/t': 'old {{getv "/a" ""}}',
    'v2/t': 'new {{getv "/a" ""}}',
    'templates/.keep': '',
    'conf.d/t.toml': `[template]\nsrc = "t.tmpl"\ndest = "${at('out')}"\n`,
  });
  symlinkSync('v1', at('current'));
  symlinkSync('../current/t', at('templates/t.tmpl'));
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  await daemon.confetctl('put', '--wait', '/a', '1');
  expect(readFileSync(at('out'), 'utf8')).toBe('old 1');

  symlinkSync('v2', at('next'));
  renameSync(at('next'), at('current'));
  await daemon.confetctl('put', '--wait', '/a', '2');
  expect(readFileSync(at('out'), 'utf8')).toBe('new 2');
  await daemon.stop();
});
