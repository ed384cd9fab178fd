import { expect, test } from 'vitest';
import { withStateDirectory } from '../../../../src/main/daemon/systemd.js';
import { readConfig } from '../../../../src/main/flags/config.js';

const HERE = `${process.cwd()}/default.etcd`;
const STATE = '/var/lib/confetd/default.etcd';

/** The data directory and the warnings, where these directories exist. */
async function chosen(
  existing: readonly string[],
  argv: readonly string[] = [],
  env = '/var/lib/confetd:/var/lib/b',
) {
  const config = readConfig(argv, {});
  if (config === undefined) throw new Error('help was not asked for');
  const disk = { exists: async (path: string) => existing.includes(path) };
  const { flags, warnings } = await withStateDirectory(config, { STATE_DIRECTORY: env }, disk);
  return [flags['data-dir'], ...warnings];
}

test('under systemd the data is in the state directory', async () => {
  expect(await chosen([])).toEqual([STATE]);
  expect(await chosen([STATE])).toEqual([STATE]);
  expect(await chosen([], ['--name', 'a'])).toEqual(['/var/lib/confetd/a.etcd']);
});

test('data in the working directory is still used, with a warning that says where it belongs', async () => {
  expect(await chosen([HERE])).toEqual([HERE, expect.stringContaining(`move it to ${STATE}`)]);
});

test('of two the one in the state directory is used, and the other one is named', async () => {
  expect(await chosen([HERE, STATE])).toEqual([STATE, expect.stringContaining(`${HERE} is not used`)]);
});

test('a daemon without a member keeps the state of its files in the state directory', async () => {
  const config = readConfig(['--backend', 'env'], {});
  if (config === undefined) throw new Error('help was not asked for');
  const disk = { exists: async () => false };
  const { flags } = await withStateDirectory(config, { STATE_DIRECTORY: '/var/lib/confetd' }, disk);
  expect(flags['state-dir']).toBe('/var/lib/confetd/render');
});

test('nothing changes without systemd, with --data-dir, or without a member', async () => {
  expect(await chosen([], [], '')).toEqual(['']);
  expect(await chosen([], ['--data-dir', '/d'])).toEqual(['/d']);
  expect(await chosen([], ['--backend', 'env'])).toEqual(['']);
});
