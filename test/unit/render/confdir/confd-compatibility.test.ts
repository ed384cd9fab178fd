import { describe, expect, test } from 'vitest';
import { load } from '../../../../src/render/confdir/load.ts';
import { loadResource, root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('as in confd', () => {
  test('an empty text counts as unset', async () => {
    const unset = ['mode', 'owner', 'group', 'check_cmd', 'reload_cmd'].map((key) => `${key} = ""`);
    expect(await loadResource(template(unset.join('\n')))).toEqual(await loadResource(template()));
  });

  test.each([
    ['0644', 0o644],
    ['0o644', 0o644],
    ['0_644', 0o644],
    ['0x1A4', 0o644],
    ['0b110100100', 0o644],
    ['0100644', 0o644],
    ['04755', 0o4755],
    ['0', 0],
  ])("the mode %s is read in Go's notation", async (text, mode) => {
    expect(await loadResource(template(`mode = "${text}"`))).toMatchObject({ mode });
  });

  test('keys are case-insensitive, but may not occur twice', async () => {
    const resource = await loadResource(
      '[Template]\nSrc = "x.tmpl"\nDEST = "/tmp/x"\nKeys = ["/a"]\nReload_Cmd = "r"',
    );
    expect(resource).toMatchObject({ src: 'x.tmpl', dest: '/tmp/x', subtrees: ['/a'], reloadCmd: 'r' });
    await write('a.toml', template('keys = ["/a"]\nKeys = ["/b"]'));
    expect((await load(root)).problems).toMatchObject([
      { line: 5, message: 'unknown key Keys: did you mean keys?' },
    ]);
  });

  test('src may have a leading slash', async () => {
    const resource = await loadResource('[template]\nsrc = "/x.tmpl"\ndest = "/tmp/x"');
    expect(resource?.srcPath).toBe(`${root}/templates/x.tmpl`);
  });
});

describe('keys select what they do in confd', () => {
  const selected = async (toml: string, selection?: 'paths' | 'text' | 'variables', prefix?: string) => {
    await write('a.toml', template(toml).replace('.hbs', '.tmpl'));
    const [resource] = (await load(root, { selection, prefix })).resources;
    return [resource?.prefix, ...(resource?.subtrees ?? [])];
  };

  test('by path in etcd', async () => {
    expect(await selected('keys = ["/app", "b/*", "/"]')).toEqual(['', '/app', '/b', '']);
  });

  test('by text prefix in files and in Consul, for a Go template', async () => {
    expect(await selected('keys = ["/app", "/"]', 'text', 'p')).toEqual(['/p', '/p/app//', '/p']);
  });

  test('by path in files and in Consul, for Handlebars and for hooks', async () => {
    const hook = (keys: string) => `[[hook]]\nkeys = ${keys}\ncommand = "true"\n`;
    const resource = '[template]\nsrc = "a.HBS"\ndest = "/a"\nkeys = ["/app"]\n';
    await write('a.toml', resource + hook('["/app"]') + hook('["/app", "/b/*/c"]'));
    const { resources, hooks } = await load(root, { selection: 'text' });
    expect([...resources, ...hooks].map(({ subtrees }) => subtrees)).toEqual([
      ['/app'],
      ['/app'],
      ['/app', '/b'],
    ]);
    expect(hooks[1]?.patterns).toEqual(['/app', '/b/*/c']);
  });

  test("by the variable's name in the environment", async () => {
    expect(await selected('keys = ["SERVERS", "/broker_id"]', 'variables')).toEqual([
      '',
      '/servers//',
      '/broker/id//',
    ]);
    // No key begins with `/My_App`, so confd can't remove it.
    expect(await selected('keys = ["/"]', 'variables', '/My_App')).toEqual(['', '/my/app//']);
    expect(await selected('', 'variables', '/app')).toEqual(['/app', '/app']);
  });
});

describe('as in the fork of confd', () => {
  test("a timeout of 0 doesn't end a command early", async () => {
    const resource = await loadResource(template('check_cmd_timeout = "0"\nreload_cmd_timeout = 0'));
    expect(resource).toMatchObject({ checkTimeoutMs: 86_400_000, reloadTimeoutMs: 86_400_000 });
  });

  test('uid takes precedence over owner, unless it is -1', async () => {
    await write('a.toml', template('owner = "a"\nuid = 7\ngroup = "b"\ngid = -1'));
    const { resources } = await load(root);
    expect(resources).toMatchObject([{ owner: undefined, uid: 7, group: 'b', gid: undefined }]);
  });
});
