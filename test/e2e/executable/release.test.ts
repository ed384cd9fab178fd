import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { succeed } from '../../support/builds.ts';
import { run } from '../../support/child.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';

/** A repository with the scripts of a release and version 1.2.3, whose commit has these tags. */
async function repository(...tags: readonly string[]): Promise<string> {
  const directory = scratch();
  for (const script of ['packaging/release', 'packaging/deb-version'])
    cpSync(script, join(directory, script));
  writeFiles(directory, { 'package.json': '{"version": "1.2.3"}' });
  const git = (...args: readonly string[]) =>
    succeed('git', ['-C', directory, '-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args]);
  await git('init');
  await git('add', '.');
  await git('commit', '--no-gpg-sign', '-m', 'a');
  for (const tag of tags) await git('tag', '--no-sign', '-a', '-m', tag, tag);
  return directory;
}

describe('npm run release', () => {
  const release = (directory: string) => run(join(directory, 'packaging/release'), []);

  test('refuses a tag of another version, also beside the right one', async () => {
    expect(await release(await repository('v1.2.3', 'v1.2.4'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the tag is v1.2.4, but package.json has version 1.2.3'),
    });
  });

  test.each(['package.json', 'untracked'])('refuses a change that is not committed: %s', async (name) => {
    const directory = await repository('v1.2.3');
    writeFiles(directory, { [name]: '{"version":"1.2.3"}' });
    expect(await release(directory)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`commit or remove these changes first:\n.. ${name}\n$`),
    });
  });
});

test('the Debian package has the plain version only if it is built from exactly that tag', async () => {
  const version = (directory: string) => succeed(join(directory, 'packaging/deb-version'), []);
  const development = /^1\.2\.3~git\d{14}\.\w+\n$/;
  expect(await version(await repository('v1.2.2'))).toMatch(development);
  const tagged = await repository('v1.2.3');
  expect(await version(tagged)).toBe('1.2.3\n');
  writeFiles(tagged, { untracked: '' });
  expect(await version(tagged)).toMatch(development);
});
