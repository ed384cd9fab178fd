import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confetctl, program, type Run } from '../../support/confetctl.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { peer, peers } from '../../support/peers.ts';
import { CONFETCTL, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal } from '../../support/terminal.ts';
import { normalize } from './normalize.ts';

const LOGIN_ADVICE = 'The store requires a login: pass --user NAME, or set ETCDCTL_USER=NAME:PASSWORD.';

/** Commands with their standard input. They run in this order. */
const STEPS: readonly (readonly [string, string?])[] = [
  ['auth status'],
  ['auth status -w json'],
  ['auth status -w fields'],
  ['auth status x'],
  ['auth enable'],
  ['auth enable x'],
  ['auth disable x'],
  ['user add root:pw'],
  ['user add'],
  ['user add :x'],
  ['user add bob --new-user-password=b'],
  ['user add bob:b'],
  ['user add carl --interactive=false', 'secret and more\n'],
  ['user add dora --no-password'],
  ['user add eve:a:b -w json'],
  ['user add fred:x -w fields'],
  ['user list'],
  ['user list -w json'],
  ['user list -w fields'],
  ['user list -w table'],
  ['user list x'],
  ['role add r1'],
  ['role add r1'],
  ['role add'],
  ['user grant-role bob r1'],
  ['user grant-role bob nope'],
  ['user grant-role bob'],
  ['role grant-permission r1 readwrite a'],
  ['role grant-permission r1 read /p --prefix'],
  ['role grant-permission r1 write /q /z'],
  ['role grant-permission r1 WRITE z --from-key'],
  ['role grant-permission r1 read  --prefix'],
  ['role grant-permission r1 read '],
  ['role grant-permission r1 read'],
  ['role grant-permission r1 read a b --prefix'],
  ['role grant-permission r1 read a b --from-key'],
  ['role grant-permission r1 read a --prefix --from-key'],
  ['role get r1'],
  ['role get r1 -w json'],
  ['role get r1 -w fields'],
  ['role get nope'],
  ['role get'],
  ['role list'],
  ['role list -w json'],
  ['role list -w fields'],
  ['role list x'],
  ['user get bob'],
  ['user get bob -w json'],
  ['user get bob -w fields'],
  ['user get bob --detail'],
  ['user get bob --detail -w json'],
  ['user get nope'],
  ['role revoke-permission r1 a'],
  ['role revoke-permission r1 /p --prefix'],
  ['role revoke-permission r1 /q /z'],
  ['role revoke-permission r1 z --from-key'],
  ['role revoke-permission r1 nope'],
  ['role revoke-permission r1'],
  ['user revoke-role bob r1'],
  ['user revoke-role bob r1'],
  ['user passwd carl --interactive=false', 'new'],
  ['user passwd'],
  ['role delete r1 -w json'],
  ['role delete'],
  ['user delete fred -w fields'],
  ['user delete fred'],
  ['auth enable'],
  ['user list'],
  ['put a b'],
  ['endpoint status'],
  ['lease grant 10'],
  ['--user root:pw put a b'],
  ['--user root --password pw get a'],
  ['--user carl:new get a'],
  ['--user eve:a:b get a'],
  ['--user root:bad get a'],
  ['--user nobody:x get a'],
  ['--user root:pw role get root'],
  ['--user root:pw auth status'],
  ['--user root:pw auth enable'],
  ['--user root:pw auth disable'],
  ['--user root:pw get a'],
  ['auth disable'],
];

describe.skipIf(!peers('etcd', 'etcdctl'))('users and roles, as etcdctl manages them', () => {
  const etcds: RealEtcd[] = [];
  /** Runs etcdctl (0) or confetctl (1), each against a separate etcd. */
  const run = (at: number, argv: readonly string[], input?: string): Promise<Run> => {
    const env = { ETCDCTL_ENDPOINTS: etcds[at]?.endpoint ?? '' };
    return at === 0 ? program(peer('etcdctl') ?? '', argv, input, env) : confetctl(argv, input, env);
  };
  /** Masks the addresses and IDs, which differ between the two servers. */
  const comparable = (result: Run, at: number): Run => {
    const { exitCode, stdout, stderr } = normalize(result);
    const masked = (text: string): string =>
      text
        .replaceAll(etcds[at]?.endpoint ?? '', 'ENDPOINT')
        .replace(/("(?:cluster_id|member_id)":|"(?:ClusterID|MemberID)" : )\d+/g, '$1N');
    return { exitCode, stdout: masked(stdout), stderr: masked(stderr) };
  };

  beforeAll(async () => {
    etcds.push(...(await Promise.all([startEtcd(), startEtcd()])));
  });

  afterAll(async () => {
    await Promise.all(etcds.map((etcd) => etcd.stop()));
  });

  test('the same commands have the same output and exit code', async () => {
    for (const [line, input] of STEPS) {
      const args = line.split(' ');
      const [theirs, ours] = await Promise.all([run(0, args, input), run(1, args, input)]);
      const expected = comparable(theirs, 0);
      // The only difference: confetctl says how to log in.
      const stderr = expected.stderr.replace(/user name is empty.*\n/, `$&${LOGIN_ADVICE}\n`);
      expect({ line, ...comparable(ours, 1) }).toEqual({ line, ...expected, stderr });
    }
  });

  test('unlike in etcdctl, a piped password is the whole line', async () => {
    await run(1, ['user', 'add', 'phrase', '--interactive=false'], 'correct horse\n');
    await run(1, ['user', 'grant-role', 'phrase', 'root']);
    await run(1, ['auth', 'enable']);
    const exitCodes: unknown[] = [];
    for (const password of ['correct horse', 'correct'])
      exitCodes.push((await run(1, ['--user', `phrase:${password}`, 'get', 'a'])).exitCode);
    await run(1, ['--user', 'root:pw', 'auth', 'disable']);
    expect(exitCodes).toEqual([0, 2]);
  });

  test.skipIf(!hasTerminals)('passwords are not shown on a terminal', async () => {
    const line = `exec ${inShell(CONFETCTL)} --endpoints ${etcds[1]?.endpoint} user add typed`;
    const terminal = onTerminal(line, { open: true });
    await terminal.printed('Password of typed: ');
    terminal.write('s3cret\r');
    await terminal.printed('Type password of typed again for confirmation: ');
    terminal.write('s3cret\r');
    expect((await terminal.exited).code).toBe(0);
    expect(terminal.stdout).toContain('User typed created');
    expect(terminal.stdout).not.toContain('s3cret');
  });

  test('prompts twice for a new password', async () => {
    expect(await run(1, ['user', 'add', 'twice'], 'one\none\n')).toMatchObject({ exitCode: 0 });
    for (const [input, message] of [
      ['one\ntwo\n', 'given passwords are different'],
      ['one\n', 'given passwords are different'],
      ['', 'empty password'],
    ] as const) {
      expect(await run(1, ['user', 'passwd', 'twice'], input)).toEqual({
        exitCode: 128,
        stdout: '',
        stderr: `Error: ${message}\n`,
      });
    }
  });
});
