import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { load } from '../../../../src/render/confdir/load.ts';
import { root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('ownership', () => {
  const at = (dest: string) => template().replace('/tmp/a.conf', dest);

  test('rejects both resources that claim one destination through a linked directory', async () => {
    await mkdir(join(root, 'out'));
    await symlink('out', join(root, 'link'));
    await write('a.toml', at(`${root}/out/x.conf`));
    await write('b.toml', at(`${root}/link/x.conf`));
    await write('c.toml', at(`${root}/out/y.conf`));
    const { resources, problems, rejected } = await load(root);
    expect(resources.map(({ name }) => name)).toEqual(['c']);
    expect(rejected?.map(({ name }) => name)).toEqual(['a', 'b']);
    expect(problems.map(({ message }) => message)).toEqual([
      `dest ${root}/out/x.conf is claimed by ${root}/conf.d/b.toml:1 too: neither is rendered until one is changed`,
      `dest ${root}/link/x.conf is claimed by ${root}/conf.d/a.toml:1 too: neither is rendered until one is changed`,
    ]);
  });

  test('rejects a destination inside conf.d, templates, services or the data directory, through links and missing directories', async () => {
    await symlink('conf.d', join(root, 'link'));
    await write('a.toml', at(`${root}/link/x.toml`));
    await write('b.toml', at(`${root}/templates/deep/b.hbs`));
    await write('c.toml', at(`${root}/data/render/x`));
    await write('d.toml', at(`${root}/data-other`));
    await write('e.toml', at(`${root}/services/nginx.toml`));
    const { resources, problems } = await load(root, { dataDirectory: join(root, 'data') });
    expect(resources.map(({ name }) => name)).toEqual(['d']);
    expect(problems.map(({ message }) => message.replace(/^.* lies inside (.*?) \/.*$/, '$1'))).toEqual([
      'the conf.d directory',
      'the templates directory',
      'the data directory',
      'the services directory',
    ]);
  });

  test('rejects two destinations that link to the same file, whether or not it exists', async () => {
    await mkdir(join(root, 'out'));
    await symlink('out/x', join(root, 'one'));
    await symlink('../one', join(root, 'out/two'));
    await write('a.toml', at(`${root}/one`));
    await write('b.toml', at(`${root}/out/two`));
    await symlink('conf.d/new.toml', join(root, 'three'));
    await write('c.toml', at(`${root}/three`));
    await symlink('four', join(root, 'four'));
    await write('d.toml', at(`${root}/four`));
    const { resources, problems } = await load(root);
    expect(resources.map(({ name }) => name)).toEqual(['d']);
    expect(problems.map(({ message }) => message.replaceAll(root, ''))).toEqual([
      'dest /one is claimed by /conf.d/b.toml:1 too: neither is rendered until one is changed',
      'dest /out/two is claimed by /conf.d/a.toml:1 too: neither is rendered until one is changed',
      'dest /three lies inside the conf.d directory /conf.d: choose another place',
    ]);
  });
});
