import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { shippedScripts } from '../../support/recipe-scripts.ts';

const EXCLUDED = [
  // A file that is sourced exists only on the service's host.
  'SC1090',
  // `A && B || C` is meant to run C if either fails.
  'SC2015',
  // Each command gets all functions of its recipe, and calls only some of them.
  'SC2317',
  // POSIX has had test's -ef and -nt since 2024, and dash for longer.
  'SC3013',
];

const shellcheck = peer('shellcheck');

test.skipIf(shellcheck === undefined)('ShellCheck accepts the recipes, starters and samples', () => {
  const cwd = scratch();
  const files = Object.fromEntries(shippedScripts().map(({ name, text }) => [name, text]));
  expect(Object.keys(files).length).toBeGreaterThan(100);
  writeFiles(cwd, files);
  const args = ['--norc', '--shell=sh', `--exclude=${EXCLUDED.join(',')}`, ...Object.keys(files)];
  const { status, stdout, stderr } = spawnSync(shellcheck ?? '', args, { cwd, encoding: 'utf8' });
  expect(`${stdout}${stderr}`).toBe('');
  expect(status).toBe(0);
});
