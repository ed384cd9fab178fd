import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { instantiate } from '../../../../src/render/confdir/for-each.ts';
import { load } from '../../../../src/render/confdir/load.ts';
import { parsedResource } from '../../../support/definitions.ts';
import { loadResource, problems, root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

describe('a resource', () => {
  test.each([
    ['', undefined],
    ['min_entries = 0', true],
    ['min_entries = 1', undefined],
  ])('with %j may be empty: %s', async (setting, expected) => {
    expect((await loadResource(template(setting)))?.mayBeEmpty).toBe(expected);
  });

  test('reads every key', async () => {
    const resource = await loadResource(
      template(
        'keys = ["/services", "config/"]',
        'prefix = "production"',
        'mode = "0640"',
        'owner = "nginx"',
        'gid = 33',
        'check_cmd = "nginx -t -c {{.src}}"',
        'verify_cmd = ["nginx", "-t"]',
        'reload_cmd = "nginx -s reload"',
        'check_cmd_timeout = "1m30s"',
        'verify_cmd_timeout = 5',
        'reload_cmd_timeout = "1.5s"',
        'wait = { min = "500ms", max = 4 }',
        'min_entries = 2',
        'keep_expired = ["/services/web/*", "config/"]',
        'create_dest_dirs = true',
        'on_drift = "report"',
        'missing_key = "default"',
        'refuse_empty = true',
        'output_format = "xml"',
        'syntax = "lines"',
        'render_timeout = "3s"',
        'max_output_bytes = 9',
        'backup = 3',
        'stage_dir = "/tmp/stage"',
        'in_place = true',
        'rollback_on_reload_failure = true',
        'reload_splay = "30s"',
        'sensitive = false',
      ),
    );
    expect(resource).toEqual({
      ...parsedResource(),
      name: 'a',
      declaration: { file: 'a', name: 'a', dest: '/tmp/a.conf' },
      position: { file: join(root, 'conf.d/a.toml'), line: 1, column: 1 },
      src: 'a.hbs',
      srcPath: join(root, 'templates/a.hbs'),
      workspace: join(root, 'templates'),
      sensitive: false,
      dest: '/tmp/a.conf',
      prefix: '/production',
      subtrees: ['/production/services', '/production/config'],
      mode: 0o640,
      owner: 'nginx',
      group: undefined,
      uid: undefined,
      gid: 33,
      renderTimeoutMs: 3_000,
      maxOutputBytes: 9,
      checkCmd: 'nginx -t -c {{.src}}',
      verifyCmd: ['nginx', '-t'],
      reloadCmd: 'nginx -s reload',
      checkTimeoutMs: 90_000,
      verifyTimeoutMs: 5_000,
      reloadTimeoutMs: 1_500,
      minReloadIntervalMs: undefined,
      wait: { minMs: 500, maxMs: 4_000 },
      minEntries: 2,
      keepExpired: ['/production/services/web', '/production/config'],
      createDestDirs: true,
      onDrift: 'report',
      missingKey: 'zero',
      refuseEmpty: true,
      outputFormat: 'xml',
      syntax: 'lines',
      backup: 3,
      stageDir: '/tmp/stage',
      inPlace: true,
      rollbackOnReloadFailure: true,
      reloadSplayMs: 30_000,
      groupName: undefined,
      forEach: undefined,
      item: undefined,
      absent: false,
    });
  });

  test('has defaults that keep the mode and owner of the file', async () => {
    const resource = await loadResource(template('uid = -1'));
    expect(resource).toMatchObject({
      prefix: '',
      subtrees: [''],
      mode: undefined,
      uid: undefined,
      minEntries: 0,
      keepExpired: [],
    });
    expect(resource).toMatchObject({
      wait: undefined,
      createDestDirs: false,
      onDrift: 'repair',
      checkCmd: undefined,
    });
  });

  test.each([
    ['', '["/"]', undefined, '', ['']],
    ['/p/', '["/a/", "b//c", "/a"]', undefined, '/p', ['/p/a', '/p/b/c']],
    ['/p', '["/a"]', 'global/', '/global', ['/global/a']],
    ['/p', '["/a"]', '/', '', ['/a']],
    ['/p', '[]', undefined, '/p', []],
    ['/p', '["../x"]', undefined, '/p', ['/x']],
  ])(
    'joins prefix %s and keys %s under the global prefix %s',
    async (prefix, keys, global, expected, subtrees) => {
      const resource = await loadResource(template(`prefix = "${prefix}"`, `keys = ${keys}`), {
        prefix: global,
      });
      expect([resource?.prefix, resource?.subtrees]).toEqual([expected, subtrees]);
    },
  );

  test.each([
    [[], undefined],
    [['min_reload_interval = "0s"'], 0],
    [['rollback_on_reload_failure = true', 'min_reload_interval = "1m"'], 60_000],
  ])('with %j has a minimum reload interval of %s ms', async (lines, expected) => {
    expect((await loadResource(template('reload_cmd = "r"', ...lines)))?.minReloadIntervalMs).toBe(expected);
  });

  test('resolves a relative destination against the working directory', async () => {
    const content = template().replace('/tmp/a.conf', 'out/../a.conf');
    expect((await loadResource(content, { cwd: '/srv' }))?.dest).toBe('/srv/a.conf');
    expect((await loadResource(content))?.dest).toBe(join(process.cwd(), 'a.conf'));
  });

  test('accepts wait as a table with a header', async () => {
    expect((await loadResource(template('[template.wait]', 'min = "2s"')))?.wait).toEqual({
      minMs: 2000,
      maxMs: 8000,
    });
  });
});

describe('keep_expired', () => {
  test.each([
    ['"/web"', 'a list of strings, such as keep_expired = ["/services/web"]'],
    ['["/web/*/servers"]', 'takes directories, not the pattern "/web/*/servers": write "/web"'],
    ['["/webs"]', "names /webs, which the template can't read: correct it, or add it to keys"],
    ['["/web/{{name}}"]', 'has a placeholder, but there is no for_each'],
  ])('= %s is an error', async (value, message) => {
    expect(await problems(template('keys = ["/web"]', `keep_expired = ${value}`))).toEqual([
      expect.stringContaining(message),
    ]);
  });

  test.each([
    [['keys = ["/s/web"]', 'keep_expired = ["/s"]'], ['/s']],
    [['keys = ["/s/web"]', 'keep_expired = ["/"]'], ['']],
    [['prefix = "/p"', 'keep_expired = ["/"]'], ['/p']],
    [['keep_expired = ["/$' + '{STAGE:-test}/web"]'], ['/test/web']],
  ])('with %j names %j', async (lines, expected) => {
    expect((await loadResource(template(...lines)))?.keepExpired).toEqual(expected);
  });

  test.each(['/s/{{name}}', '/{{item}}', '/s/web'])('may name %s with for_each', async (directory) => {
    const lines = ['for_each = "/s/*"', 'keys = ["/s/{{name}}"]', `keep_expired = ["${directory}"]`];
    const parent = await loadResource(template(...lines).replace('a.conf', '{{name}}'));
    expect(parent && instantiate(parent, '/s/web')?.keepExpired).toEqual(['/s/web']);
  });
});

describe("the keys of confd's active fork", () => {
  test('debounce sets wait, min_reload_interval is a duration, and yml means yaml', async () => {
    const found = await loadResource(
      template('debounce = "2s"', 'reload_cmd = "r"', 'min_reload_interval = "30s"', 'output_format = "yml"'),
    );
    expect(found).toMatchObject({
      wait: { minMs: 2_000, maxMs: 8_000 },
      minReloadIntervalMs: 30_000,
      outputFormat: 'yaml',
    });
  });

  const defaults = {
    renderTimeoutMs: 1,
    maxOutputBytes: 2,
    checkTimeoutMs: 3_000,
    reloadTimeoutMs: 4_000,
    wait: { minMs: 5, maxMs: 5, together: true },
  };

  test("flags set the defaults for keys that a resource doesn't have", async () => {
    expect(await loadResource(template(), { defaults })).toMatchObject({
      checkTimeoutMs: 3_000,
      verifyTimeoutMs: 3_000,
      reloadTimeoutMs: 4_000,
      wait: defaults.wait,
    });
  });

  test.each([
    ['debounce = "1s"', { minMs: 1_000, maxMs: 4_000 }],
    ['wait = { min = "1s", max = "2s" }', { minMs: 1_000, maxMs: 2_000 }],
    ['debounce = 0', undefined],
  ])('%s in the resource overrides the flag', async (line, wait) => {
    const timeouts = ['check_cmd_timeout = "7s"', 'reload_cmd_timeout = "8s"'];
    expect(await loadResource(template(line, ...timeouts), { defaults })).toMatchObject({
      wait,
      checkTimeoutMs: 7_000,
      reloadTimeoutMs: 8_000,
    });
  });

  test('a group applies them to all of its files', async () => {
    await write(
      'g.toml',
      '[[group]]\ndebounce = "1s"\nreload_cmd = "r"\nmin_reload_interval = "9s"\n' +
        '[[group.template]]\nsrc = "a"\ndest = "/tmp/a"\n[[group.template]]\nsrc = "a"\ndest = "/tmp/b"\n',
    );
    const { resources, problems: found } = await load(root);
    expect(found).toEqual([]);
    expect(resources.map(({ wait, minReloadIntervalMs }) => [wait?.minMs, minReloadIntervalMs])).toEqual([
      [1_000, 9_000],
      [1_000, 9_000],
    ]);
  });
});

describe('the environment', () => {
  test(`is expanded for \${NAME} in paths, keys and owners, never in commands`, async () => {
    const content = template(
      `keys = ["/\${ENV}/a", "/b\${NO:-}"]`,
      `owner = "\${USER_OF}"`,
      `reload_cmd = "reload \${ENV} $\${X}"`,
    ).replace('/tmp/a.conf', () => `/tmp/\${ENV}/\${NO:-app}$\${X}.conf`);
    const found = await loadResource(content, { env: { ENV: 'prod', USER_OF: 'web', NO: undefined } });
    expect(found).toMatchObject({
      dest: `/tmp/prod/app\${X}.conf`,
      subtrees: ['/prod/a', '/b'],
      owner: 'web',
      reloadCmd: `reload \${ENV} $\${X}`,
    });
  });

  test.each([
    ['replace', '/g'],
    ['join', '/g/p'],
    [undefined, '/g'],
  ] as const)('the prefix mode %s combines the prefix with the global one', async (prefixMode, prefix) => {
    const found = await loadResource(template('prefix = "p"'), { prefix: 'g', prefixMode });
    expect(found?.prefix).toBe(prefix);
  });
});
