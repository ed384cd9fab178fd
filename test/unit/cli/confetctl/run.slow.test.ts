import { describe, expect, test } from 'vitest';
import { confetctl } from '../../../support/confetctl.ts';

describe('without a server', () => {
  test('prints the help of the program, of a group and of a command', async () => {
    const all = await confetctl(['--help-all']);
    expect(all).toMatchObject({ exitCode: 0, stderr: '' });
    expect(all.stdout).toMatch(/lease grant .*\n/);
    expect((await confetctl(['lease'])).stdout).toMatch(/Usage: confetctl \[flags\] lease <command>/);
    const put = await confetctl(['put', '--help']);
    expect(put.stdout).toContain('--timeout=30s');
    expect(await confetctl(['help', 'put'])).toEqual(put);
    expect((await confetctl(['help', 'lease', 'grant'])).stdout).toContain('confetctl lease grant');
  });

  test.each([
    [['--consistency', 's', 'get', 'a'], 'get'],
    [['--prefix', '--limit', '1', '--keys-only', 'get', 'a'], 'get'],
    [['member', '--peer-urls', 'http://b:2380', 'add', 'b'], 'member add'],
  ])("%j: a command's flags may precede it", async (argv, command) => {
    const { stdout, stderr } = await confetctl([...argv, '--help']);
    expect([stdout.split(':')[0], stderr]).toEqual([`confetctl ${command}`, '']);
  });

  test('an unknown flag prints the error and then the usage line on standard error', async () => {
    const run = await confetctl(['get', '--nonsense', 'k']);
    expect(run).toMatchObject({ exitCode: 1, stdout: '' });
    expect(run.stderr).toBe(
      'Error: unknown flag: --nonsense\nUsage: confetctl get [flags] <key> [range_end]\nTry confetctl get --help.\n',
    );
  });

  test.each([
    [['ptu', 'k', 'v'], 'unknown command "ptu k" for "confetctl": did you mean put?'],
    [['member', 'lsit'], 'unknown command "member lsit" for "confetctl": did you mean member list?'],
    [['memer', 'list'], 'unknown command "memer list" for "confetctl": did you mean member list?'],
    [
      ['member', 'frobnicate'],
      'unknown command "member frobnicate" for "confetctl": see confetctl member --help',
    ],
    [['put', '--leese', '1'], 'unknown flag: --leese: did you mean --lease?'],
    [['completion', 'constructor'], 'completion needs the name of a shell: bash, zsh, fish'],
  ])('%j: %s', async (argv, message) => {
    const { exitCode, stderr } = await confetctl(argv);
    expect(stderr).toContain(`Error: ${message}\n`);
    expect(exitCode).toBe(1);
  });

  test.each([
    [['check', 'perf', '--load', 's'], '`check perf` or `check datascale`'],
    [['check', 'datascale'], '`check perf` or `check datascale`'],
    [['make-mirror', '--prefix', '/a', 'other:2379'], '`make-mirror`'],
    [['help', 'make-mirror'], '`make-mirror`'],
    [['--endpoints=127.0.0.1:1', 'put', 'k', 'v', '-w', 'protobuf'], '`-w protobuf`'],
  ])('%j refers to etcdctl', async (argv, feature) => {
    expect(await confetctl(argv)).toEqual({
      exitCode: 4,
      stdout: '',
      stderr: `Error: confetctl has no ${feature}: use stock etcdctl, which works with confetd\n`,
    });
  });

  test.each([
    ['del --wait --strict /sites/b --message tenant left', 'add --range'],
    ['del /a /c --check=false', 'add --range'],
    ['del /a /c --pass-env ETCDCTL_USER', 'add --range'],
    ['put /k v --message renew cert', 'put takes a key and one value'],
    ['del /a /c --wait --range', "can't connect"],
    ['put /k v ignored --prev-kv -w json', "can't connect"],
  ])('only a command line of etcdctl may have a stray word: %s', async (line, message) => {
    const args = ['--endpoints=127.0.0.1:1', '--dial-timeout=50ms', ...line.split(' ')];
    expect((await confetctl(args, '', { CONFETCTL_PASS_ENV: 'ETCDCTL_USER' })).stderr).toContain(message);
  });

  test.each(['downgrade enable 3.5', 'downgrade', 'help downgrade'])('%s is unsupported', async (words) => {
    expect(await confetctl(words.split(' '))).toEqual({
      exitCode: 4,
      stdout: '',
      stderr: expect.stringMatching(/^Error: downgrade is unsupported: /),
    });
  });

  test.each([
    [['user', 'add', 'web', '--interactive=false'], ''],
    [['user', 'add', 'web', '--interactive=false'], '\n'],
    [['user', 'add', 'web:'], ''],
    [['user', 'passwd', 'web', '--interactive=false'], ' '],
  ])('an empty password is rejected: %j, %j', async (argv, input) => {
    const run = await confetctl(['--endpoints', '127.0.0.1:1', ...argv], input);
    expect(run).toMatchObject({ exitCode: 128, stderr: 'Error: empty password\n' });
  });

  test('flags may precede the command', async () => {
    expect((await confetctl(['-w', 'json', '--endpoints', 'h:1', 'version'])).stdout).toMatch(
      /^confetctl version: \d/,
    );
  });

  test('an unreachable endpoint exits with 1, and the error names the endpoint and the reason', async () => {
    const run = await confetctl([
      '--endpoints=127.0.0.1:1',
      '--dial-timeout=10s',
      '--command-timeout=2s',
      'get',
      'k',
    ]);
    expect(run.exitCode).toBe(1);
    expect(run.stderr).toMatch(
      /^Error: can't connect: 127\.0\.0\.1:1: connection refused .*ECONNREFUSED.*\n$/,
    );
    expect(run.stderr).toContain('start confetd, or give its address with --endpoints or ETCDCTL_ENDPOINTS');
  });

  test('CONFETCTL_ overrides ETCDCTL_, a flag overrides both, and an unknown variable causes a warning', async () => {
    const env = {
      ETCDCTL_ENDPOINTS: '127.0.0.1:1',
      CONFETCTL_ENDPOINTS: '127.0.0.1:2',
      ETCDCTL_DIAL_TIMEOUT: '20ms',
    };
    // On a busy machine, the timeout may come before the refusal. Both errors name the endpoint.
    expect((await confetctl(['get', 'k'], '', env)).stderr).toMatch(/connect: 127\.0\.0\.1:2\b/);
    expect((await confetctl(['get', 'k', '--endpoints=127.0.0.1:3'], '', env)).stderr).toMatch(
      /connect: 127\.0\.0\.1:3\b/,
    );
    expect((await confetctl(['version'], '', { ETCDCTL_FOO: 'x', ETCDCTL_API: '3' })).stderr).toMatch(
      /^warning: ETCDCTL_FOO .*\n$/,
    );
  });
});
