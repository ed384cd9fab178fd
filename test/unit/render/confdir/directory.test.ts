import { chmod, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { formatProblem, load } from '../../../../src/render/confdir/load.ts';
import { DANGLING_LINK, FILE_TOO_LONG, NOT_REGULAR, NOT_UTF8 } from '../../../support/messages.ts';
import { root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('the directory', () => {
  test('without files is a warning', async () => {
    expect((await load(root)).problems).toMatchObject([
      { severity: 'warning', message: expect.stringMatching('^Found no templates') },
    ]);
  });

  test('that is missing is a warning, and one that is a file is an error', async () => {
    await rm(join(root, 'conf.d'), { recursive: true });
    expect((await load(root)).problems).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('does not exist') },
    ]);
    await writeFile(join(root, 'conf.d'), '');
    expect((await load(root)).problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('not a directory') },
    ]);
  });

  test('whose parent is a file, and recipes that are a file, are reported with what was expected', async () => {
    await writeFile(join(root, 'services'), '');
    expect((await load(root)).problems[0]).toMatchObject({
      file: join(root, 'services'),
      message: 'not a directory: expected one that contains recipes of services',
    });
    const { problems } = await load(join(root, 'services'));
    expect(problems.map(formatProblem)).toEqual([
      `${join(root, 'services/conf.d')}: not a directory: --confdir must name the directory that contains conf.d and templates`,
    ]);
  });

  test("is read through links, each directory once, without hidden directories and editors' files", async () => {
    await write('..data/web.toml', template());
    await symlink('..data/web.toml', join(root, 'conf.d/web.toml'));
    await symlink('.', join(root, 'conf.d/loop'));
    await write('.#web.toml', "an editor's lock");
    await write('._web.toml', 'what macOS adds');
    await write('.old.toml', template().replace('a.conf', 'old.conf'));
    const { resources, problems } = await load(root);
    expect(problems).toEqual([]);
    expect(resources.map(({ name }) => name)).toEqual(['.old', 'web']);
  });

  test('reports dangling links and special files', async () => {
    await symlink('nowhere', join(root, 'conf.d/a.toml'));
    await symlink('/dev/null', join(root, 'conf.d/b.toml'));
    const { problems } = await load(root);
    expect(problems.map(({ message }) => message)).toEqual([
      `no such file, or ${DANGLING_LINK}`,
      `${NOT_REGULAR}: remove it from this directory`,
    ]);
  });

  test.skipIf(process.getuid?.() === 0)('reports unreadable files', async () => {
    await chmod(await write('a.toml', template()), 0);
    expect((await load(root)).problems).toMatchObject([
      { message: expect.stringContaining('no permission') },
    ]);
  });

  test('reports binary, oversized and invalid files by name, and reads the others', async () => {
    await write(
      'garbage.toml',
      Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 2_654_435_761) >>> 24)),
    );
    await write('huge.toml', Buffer.alloc(10 << 20, '# ten megabytes\n'));
    await write('twice.toml', template('mode = "0644"', 'mode = "0600"'));
    await write('good.toml', template());
    const { resources, problems } = await load(root);
    expect(resources.map(({ name }) => name)).toEqual(['good']);
    expect(problems.map(formatProblem).map((problem) => problem.replace(`${root}/conf.d/`, ''))).toEqual([
      `garbage.toml:1:2: ${NOT_UTF8}`,
      `huge.toml: ${FILE_TOO_LONG} 1048576 bytes`,
      "twice.toml:5:14: not valid TOML: Can't redefine existing key",
    ]);
  });
});
