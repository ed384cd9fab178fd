import { describe, expect, test } from 'vitest';
import { readRecipe } from '../../../../src/render/confdir/recipes/read-recipe.ts';
import { inRole } from '../../../../src/render/confdir/roles.ts';
import { BAD_REGEXP, DOUBLE_STAR, SIGNAL_WITHOUT_PROOF } from '../../../support/messages.ts';
import { loadResource, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

const RECIPE = `check_cmd = "check {{src}}"
restart = true
restart_for = ["^port .*"]
proof = { exit = true }
programs = ["app"]
settings = { config = "/etc/dns.conf", zone_dir = "/var/z[1]" }

[roles.main]
compare_cmd = "compare {{dest}} {{previous}}"

[roles.zone]
files = ["*.zone", "{{zone_dir}}/*"]
content = '\\bSOA\\b'
check_cmd = ["check-zone", "{{src}}"]
verify_cmd = "verify-zone"
reload_cmd = "load {{dest}}"

[roles.hosts]
reload = false
`;

async function resourceAt(dest: string, more = '') {
  await write('../services/dns.toml', RECIPE);
  const resource = await loadResource(`[template]\nsrc = "a"\ndest = "${dest}"\nservice = "dns"\n${more}\n`);
  if (resource === undefined) throw new Error('no resource');
  return resource;
}

const texts = (...contents: readonly (string | undefined)[]) =>
  contents.map((text) => (text === undefined ? undefined : Buffer.from(text)));

describe('the role of a file', () => {
  test.each([
    ['/etc/dns.conf', '', ['SOA'], 'main'],
    ['/etc/a.conf', '', ['x', 'y'], 'fragment'],
    ['/etc/a.zone', '', ['x'], 'zone'],
    ['/var/z[1]/a', '', ['x'], 'zone'],
    ['/etc/a', '', ['@ SOA ns'], 'zone'],
    ['/etc/a', '', [undefined, '@ SOA ns'], 'zone'],
    ['/etc/a', '', ['no longer a zone', '@ SOA ns'], 'zone'],
    ['/etc/a.zone', 'role = "hosts"', ['SOA'], 'hosts'],
    ['/etc/a.zone', 'role = "fragment"', ['SOA'], 'fragment'],
  ])('%s %s with %j is %s', async (dest, more, contents, role) => {
    expect(inRole(await resourceAt(dest, more), texts(...contents)).role).toBe(role);
  });

  test('replaces the checks if the name has selected it', async () => {
    const resource = inRole(await resourceAt('/etc/a.zone'), texts('SOA'));
    expect(resource).toMatchObject({ checkCmd: ['check-zone', '{{src}}'], verifyCmd: 'verify-zone' });
  });

  test('only adds checks if the content has selected it', async () => {
    expect(inRole(await resourceAt('/etc/a.conf'), texts('# SOA', '# SOA'))).toMatchObject({
      checkCmd: ['check-zone', '{{src}}'],
      verifyCmd: 'check /etc/dns.conf',
      roleVerifyCmd: 'verify-zone',
    });
  });

  test('leaves the commands of the resource in effect', async () => {
    const own = await resourceAt(
      '/etc/a.zone',
      'check_cmd = "a {{src}}"\nverify_cmd = "b"\nreload_cmd = "c"',
    );
    expect(inRole(own, texts('SOA'))).toMatchObject({
      checkCmd: 'a {{src}}',
      verifyCmd: 'b',
      service: { roles: { zone: { reload: { command: 'c' } } } },
    });
  });

  test('has its own reload, and restart_for only if it has the syntax of the main file', async () => {
    expect((await resourceAt('/etc/a')).service?.roles).toMatchObject({
      main: {
        reload: 'restart',
        restartFor: ['^port .*'],
        compareCmd: 'compare {{dest|quoted}} {{previous}}',
      },
      zone: { reload: { command: 'load {{dest|quoted}}' }, restartFor: [], compareCmd: undefined },
      hosts: { reload: undefined },
    });
  });
});

describe('the roles of a recipe', () => {
  const read = (text: string, base?: Parameters<typeof readRecipe>[3]) =>
    readRecipe(Buffer.from(text), 'dns.toml', 'dns', base);

  test('run a reload with the account of the checks if it names a file, and keep root only for the command that asks', () => {
    const { recipe } = read(`proof = { exit = true }
reload_cmd = "dnsctl reload"
compare_cmd = "journalctl"
compare_as_service = false
settings = { config = "/etc/dns.conf" }
roles.main = { reload_cmd = "dnsctl -c {{config}} reload" }
roles.zone = { reload_cmd = "dnsctl load {{dest}}", compare_cmd = "dnsctl diff" }
roles.keys = { reload_cmd = "dnsctl load {{dest}}", reload_as_service = false }`);
    expect(recipe).toMatchObject({ compareAsService: false });
    expect(recipe?.reload).toEqual({ command: 'dnsctl reload' });
    expect(recipe?.roles.map(({ loading }) => loading)).toMatchObject([
      { reload: { asService: true } },
      { reload: { asService: true }, compareAsService: undefined },
      { reload: { asService: false } },
    ]);
  });

  test('are extended key by key', () => {
    const { recipe } = read('[roles.zone]\nfiles = ["db.*"]', read(RECIPE).recipe);
    expect(recipe?.roles).toMatchObject([
      { name: 'main' },
      {
        name: 'zone',
        files: ['db.*'],
        checkCmd: ['check-zone', '{{src}}'],
        loading: { reload: { command: 'load {{dest}}' } },
      },
      { name: 'hosts' },
    ]);
  });

  test.each([
    ['[roles.a]\nfiles = ["/etc/**/*.map"]', `** ${DOUBLE_STAR}`],
    ['[roles.a]\nfiles = ["["]', 'syntax error in pattern'],
    ['[roles.a]\ncontent = "("', BAD_REGEXP],
    ['[roles.a]\nstart_cmd = "x"', 'unknown key start_cmd'],
    ['[roles.a]\ncheck_cmd = "x {{dest}}"', "check_cmd doesn't name {{src}}"],
    ['[roles.a]\ncheck_cmd = "x {{previous}}"', 'only compare_cmd has {{previous}}'],
    ['[roles.a]\nreload_signal = "SIGHUP"', SIGNAL_WITHOUT_PROOF],
    ['[roles.a]\nreload = false\nrestart = true', 'write either reload = false'],
    ['[roles.main]\nfiles = ["*"]', 'the setting config decides'],
    ['[roles."a b"]', "can't be the name of a role"],
  ])('%j is an error', (text, message) => {
    const { problems } = read(`proof = { exit = true }\n${text}`);
    expect(problems).toMatchObject([{ message: expect.stringContaining(message) }]);
  });
});
