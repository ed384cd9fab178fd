import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { configDigest, requireConfigDigest } from '../../../../src/render/confdir/digest.ts';
import { directoryWith, scratch } from '../../../support/daemon.ts';

const clock = new NodeClock();
const FILES = { 'conf.d/a.toml': 'a', 'templates/parts/b.hbs': 'b' };

const digestWith = (more: Readonly<Record<string, string>>) =>
  configDigest(directoryWith({ ...FILES, ...more }), clock);

test.each([
  [{ 'conf.d/a.toml': 'A' }, false],
  [{ 'templates/parts/b.hbs': 'B' }, false],
  [{ 'templates/empty': '' }, false],
  [{ 'services/mine.toml': '' }, false],
  [{ 'conf.d/README': 'x', 'templates/.b.swp': 'x', 'templates/b~': 'x', 'keys.yaml': 'x' }, true],
])('with %j, the digest is the same: %s', async (more, isSame) => {
  expect((await digestWith(more)) === (await digestWith({}))).toBe(isSame);
});

test('links are followed, as in a volume of Kubernetes, and a loop ends', async () => {
  const directory = directoryWith({ 'conf.d/..data/a.toml': 'a', 'templates/parts/b.hbs': 'b' });
  symlinkSync('..data/a.toml', join(directory, 'conf.d/a.toml'));
  symlinkSync('..', join(directory, 'templates/parts/up'));
  expect(await configDigest(directory, clock)).toBe(await digestWith({}));
});

test('a directory without conf.d is a mistake of the user', async () => {
  await expect(requireConfigDigest(scratch(), clock)).rejects.toThrow('expected a directory with a conf.d');
});
