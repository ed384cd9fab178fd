import { describe, expect, test } from 'vitest';
import { instantiate } from '../../../../src/render/confdir/for-each.ts';
import { load } from '../../../../src/render/confdir/load.ts';
import { loadResource, root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('several templates', () => {
  const two = '[[template]]\nsrc = "a.hbs"\ndest = "/tmp/a"\n[[template]]\nsrc = "b.hbs"\ndest = "/tmp/b"\n';

  test('in one file each have their own name and position', async () => {
    await write('web.toml', two);
    const { resources, problems } = await load(root);
    expect(problems).toEqual([]);
    expect(resources.map(({ name, dest, position }) => [name, dest, position.line])).toEqual([
      ['web#1', '/tmp/a', 1],
      ['web#2', '/tmp/b', 4],
    ]);
  });

  test('of a group share its commands and its reload group', async () => {
    await write(
      'lb.toml',
      `[[group]]\nname = "edge"\nverify_cmd = "v"\nreload_cmd = "r"\nwait = { min = "1s" }\n${two.replaceAll('[[template]]', '[[group.template]]')}`,
    );
    const { resources, problems } = await load(root);
    expect(problems).toEqual([]);
    const shared = {
      groupName: 'lb/edge',
      verifyCmd: 'v',
      reloadCmd: 'r',
      wait: { minMs: 1000, maxMs: 4000 },
    };
    expect(resources).toMatchObject([
      { name: 'lb/edge#1', dest: '/tmp/a', position: { line: 6 }, ...shared },
      { name: 'lb/edge#2', dest: '/tmp/b', position: { line: 9 }, ...shared },
    ]);
  });

  test("come from a for_each, one for each item, whose key can't select another directory", async () => {
    const parent = await loadResource(
      template('for_each = "/sites/*/"', 'prefix = "/p"', 'keys = ["/sites/{{.name}}", "/global"]').replace(
        '/tmp/a.conf',
        '/tmp/{{ .name }}.conf',
      ),
    );
    expect(parent).toMatchObject({
      forEach: { glob: '/sites/*', root: '/p/sites', prune: true },
      subtrees: ['/p/sites', '/p/global'],
      dest: '/tmp/{{ .name }}.conf',
      minEntries: 1,
    });
    if (parent === undefined) return;
    expect(instantiate(parent, '/sites/x')).toMatchObject({
      name: 'a[/sites/x]',
      dest: '/tmp/x.conf',
      subtrees: ['/p/sites/x', '/p/global'],
      forEach: undefined,
      item: { of: 'a', key: '/sites/x', name: 'x' },
    });
    for (const key of ['/sites/.', '/sites/..', '/sites/a\nb', '/sites/', `/sites/${'x'.repeat(251)}`]) {
      expect(instantiate(parent, key), key).toBeUndefined();
    }
  });

  test.each([
    ['/certs/*', '/{{item}}', ['/p/certs']],
    ['/apps/web-*/certs/*', '/{{item}}/key', ['/p/apps']],
    ['/certs/*', '/private/{{item}}', ['/p/certs', '/p/private/certs']],
    ['/certs/*', '/{{name}}/key', ['/p/certs', '/p']],
    ['/*', '/private/{{item}}', ['/p', '/p/private']],
  ])('of for_each = %j with the keys %j may read only %j', async (glob, keys, subtrees) => {
    const lines = ['prefix = "/p"', `for_each = "${glob}"`, `keys = ["${keys}"]`];
    expect(await loadResource(template(...lines).replace('a.conf', '{{item}}'))).toMatchObject({ subtrees });
  });
});
