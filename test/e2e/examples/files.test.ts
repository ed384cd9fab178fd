import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { directoryWith } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';

const files = readdirSync('examples', { recursive: true, encoding: 'utf8' })
  .map((name) => join('examples', name))
  .filter((path) => statSync(path).isFile());
const scripts = files.filter((path) => /^#!.*sh\b/.test(readFileSync(path, 'utf8')));
const units = files.filter((path) => path.endsWith('.service'));

const SILENT = { code: 0, stdout: '', stderr: '' };

test.skipIf(!peers('shellcheck'))('ShellCheck accepts the scripts', async () => {
  expect(await run('shellcheck', ['--norc', ...scripts])).toMatchObject(SILENT);
});

test.skipIf(!peers('systemd-analyze')).each(units)('systemd accepts %s', async (path) => {
  // The unit's program has to exist.
  const text = readFileSync(path, 'utf8').replace(/^ExecStart=\S*confetctl/m, 'ExecStart=/bin/true');
  const copy = join(directoryWith({ [basename(path)]: text }), basename(path));
  expect(await run('systemd-analyze', ['verify', '--man=no', copy])).toMatchObject(SILENT);
});
