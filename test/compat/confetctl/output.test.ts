import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confetctl, printedBefore, program, type Run, RunningCommand } from '../../support/confetctl.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { peer, peers } from '../../support/peers.ts';
import { normalize } from './normalize.ts';

const FORMATS = ['simple', 'fields', 'json', 'table'];

/** Commands that leave the store as it was. */
const READS: readonly (readonly [string])[] = [
  ['get k1'],
  ['get k --prefix'],
  ['get k1 k3'],
  ['get nothing'],
  ['get k --prefix --limit 1'],
  ['get k --prefix --keys-only'],
  ['get k --prefix --order DESCEND'],
  ['get k --prefix --sort-by VALUE --order=ascend'],
  ['get k --prefix --sort-by CREATE --order descend'],
  ['get k2 --from-key --limit=2'],
  ['get k1 --consistency=s'],
  ['get k1 --rev 1'],
  ['get k1 --rev 2'],
  ['get k --prefix --min-mod-rev 3'],
  ['get k --prefix --max-mod-rev 3'],
  ['get k --prefix --min-create-rev 3 --max-create-rev=3'],
  ['get k --prefix --count-only'],
  ['lease timetolive 123'],
  ['lease timetolive 123 --keys'],
  ['lease timetolive {LEASE}'],
  ['lease timetolive {LEASE} --keys'],
  ['lease list'],
  ['lease keep-alive --once {LEASE}'],
  ['lease keep-alive --once 123'],
  ['member list'],
  ['member list --consistency s'],
  ['endpoint status'],
  ['endpoint status --cluster'],
  ['endpoint health'],
  ['endpoint hashkv'],
  ['defrag'],
  ['defrag --cluster'],
  ['endpoint hashkv --rev 3'],
];

/** Commands that write, with their standard input. */
const WRITES: readonly (readonly [string, string?])[] = [
  ['put scratch b'],
  ['put scratch c --prev-kv'],
  ['put scratch', 'from standard input\n'],
  ['put scratch --ignore-value --prev-kv'],
  ['put scratch -- -starts-with-a-dash'],
  ['del scratch --prev-kv'],
  ['del nothing'],
  ['del scratch scratch2 --range --prev-kv'],
  [
    'txn',
    'mod("k1") > "0"\nval("k1") = "v1"\n\nput t2 v2\nget k1\ndel nothere\nput t3 "a b" --prev-kv\n\nget k1\n\n',
  ],
  ['txn', 'ver("k1") = "7"\n\nput t2 v2\n\nget k --prefix --keys-only\n\n'],
  ['txn -i', 'create("k1") != "0"\n\nget `k1`\n\n\n'],
  ['txn', 'val("k1") = "v1"\n\nput a "q \\x41\\n"\ndel t --prefix --prev-kv\nget a\n\n\n'],
  ['txn', '\n\n\n'],
  ['lease grant 100'],
];

/** Commands that fail, with their standard input. The output format doesn't matter for them. */
const FAILURES: readonly (readonly [string, string?])[] = [
  ['get'],
  ['get k --prefix --from-key'],
  ['get k l --prefix'],
  ['get k l --from-key'],
  ['get k1 --consistency x'],
  ['get k1 --order FOO'],
  ['get k1 --sort-by FOO'],
  ['get k1 --print-value-only -w json'],
  ['get k1 --rev 9999'],
  ['get k --keys-only --count-only'],
  ['get k --min-mod-rev 3 --max-mod-rev 2'],
  ['get k --min-create-rev 3 --max-create-rev 2'],
  ['member list --consistency x'],
  ['put'],
  ['put onlykey'],
  ['put a b --ignore-value'],
  ['put a b --lease zz'],
  ['put a b --lease 12345'],
  ['put missing --ignore-value'],
  ['del'],
  ['del a b c'],
  ['del a b --prefix'],
  ['del a --prefix --from-key'],
  ['txn extra'],
  ['txn', 'val("t1")\n\n\n\n'],
  ['txn', 'ver("t1") = "x"\n\n\n\n'],
  ['txn', 'foo("t1") = "x"\n\n\n\n'],
  ['txn', '\nput x 1\nput x 2\n\n\n'],
  ['txn', '\nput a'],
  ['txn', '\nput \n\n\n'],
  ['txn', '\nput a\n\n\n'],
  ['lease grant'],
  ['lease grant x'],
  ['lease revoke'],
  ['lease revoke zz'],
  ['lease revoke 123'],
  ['lease timetolive'],
  ['lease keep-alive'],
  ['compaction'],
  ['compact'],
  ['compaction x'],
  ['compaction 9999'],
  ['alarm list x'],
  ['alarm disarm x'],
  ['watch'],
  ['watch a b --prefix'],
  ['watch b a'],
  ['watch k --'],
  ['watch -i'],
  ['lock'],
  ['elect'],
  ['elect e'],
  ['elect e p -l'],
  ['elect e p q'],
  ['completion'],
  ['completion x'],
  ['snapshot save'],
  ['snapshot save /does/not/exist'],
  ['--max-recv-bytes 10 get k1'],
  ['--max-request-bytes 10 put k1 bbbbbbbbbbbbbb'],
  ['get --nonsense'],
  ['get --hex=yes k'],
  ['--command-timeout 5 get k'],
  ['nonsense'],
  ['get k1 -w nonsense'],
  ['txn -w table', '\n\n\n'],
  ['get k --cacert /does/not/exist'],
];

describe.skipIf(!peers('etcd', 'etcdctl'))('confetctl prints what etcdctl prints', () => {
  let etcd: RealEtcd;
  let lease: string;
  const stock = peer('etcdctl') ?? '';
  const variables = () => ({ ETCDCTL_ENDPOINTS: etcd.endpoint });
  const etcdctl = (argv: readonly string[], input = '') => program(stock, argv, input, variables());
  const ours = (argv: readonly string[], input = '') => confetctl(argv, input, variables());

  beforeAll(async () => {
    etcd = await startEtcd();
    for (const [key, value] of [
      ['k1', 'v1'],
      ['k2', 'v\n2"\\ \x01 ü ☃ <&>'],
      ['k3', ''],
    ] as const) {
      await etcdctl(['put', key, '--', value]);
    }
    const granted = await etcdctl(['lease', 'grant', '3000']);
    lease = granted.stdout.split(' ')[1] ?? '';
    await etcdctl(['put', 'l1', 'v', '--lease', lease]);
  });

  afterAll(async () => {
    await etcd?.stop();
  });

  const splitArgs = (line: string): string[] => line.replace('{LEASE}', lease).split(' ');

  test.each(['--hex get k --prefix', 'get --hex=1 k2'])('%s', async (line) => {
    const args = splitArgs(line);
    expect(normalize(await ours(args))).toEqual(normalize(await etcdctl(args)));
  });

  test.each(['json', 'fields'])('--hex in format %s', async (format) => {
    const lines = [
      'get k --prefix',
      'get l1',
      'member list',
      'endpoint status',
      'lease timetolive {LEASE}',
      'lease list',
    ];
    for (const line of lines) {
      const args = [...splitArgs(line), '--hex', '-w', format];
      expect(normalize(await ours(args))).toEqual(normalize(await etcdctl(args)));
    }
  });

  describe.each(FORMATS)('in format %s', (format) => {
    test.concurrent.each(READS)('%s', async (line) => {
      // On a busy machine, commands that start together can take longer than their default time limits.
      const args = [...splitArgs(line), '-w', format, '--dial-timeout=30s', '--command-timeout=30s'];
      const [expected, actual] = await Promise.all([etcdctl(args), ours(args)]);
      expect(normalize(actual)).toEqual(normalize(expected));
    });

    test.each(WRITES)('%s', async (...[line = '', input = '']) => {
      const args = [...splitArgs(line), '-w', format];
      await reset();
      const expected = await etcdctl(args, input);
      await reset();
      const actual = await ours(args, input);
      expect(normalize(actual)).toEqual(normalize(expected));
      if (line === 'lease grant 100') await revokeOthers();
    });
  });

  /** Restores the keys that the commands in `WRITES` start from. */
  async function reset(): Promise<void> {
    await ours(['txn'], '\ndel t --prefix\ndel a\nput scratch b\n\n\n');
    await ours(['txn'], '\nput t2 v\nput t3 old\n\n\n');
  }

  /** Revokes the leases that a test has granted, so that the next test starts with the same leases. */
  async function revokeOthers(): Promise<void> {
    const { stdout } = await etcdctl(['lease', 'list']);
    for (const id of stdout.split('\n').slice(1)) {
      if (id !== '' && id !== lease) await etcdctl(['lease', 'revoke', id]);
    }
  }

  test.each(FAILURES)('fails like etcdctl: %s', async (...[line = '', input = '']) => {
    const args = splitArgs(line);
    const [expected, actual] = [await etcdctl(args, input), await ours(args, input)];
    expect(expected.exitCode).not.toBe(0);
    expect(actual.exitCode).toBe(expected.exitCode);
    expect(actual.stderr).toMatch(/^(.*\n)*Error: .+\n(Usage: .*\nTry .*\n)?$/);
  });

  test('an alarm is listed and disarmed', async () => {
    const small = await startEtcd('--quota-backend-bytes=100000');
    try {
      const env = { ETCDCTL_ENDPOINTS: small.endpoint };
      const big = 'x'.repeat(50_000);
      let last: Run = { exitCode: 0, stdout: '', stderr: '' };
      for (let n = 0; n < 100 && last.exitCode === 0; n++)
        last = await confetctl(['put', `big${n}`, big], '', env);
      expect(last.stderr).toContain('etcdserver: mvcc: database space exceeded');
      for (const format of ['simple', 'json', 'table']) {
        const args = ['alarm', 'list', '-w', format];
        expect(normalize(await confetctl(args, '', env))).toEqual(
          normalize(await program(stock, args, '', env)),
        );
      }
      expect(await confetctl(['endpoint', 'health'], '', env)).toMatchObject({
        exitCode: 1,
        stderr: expect.stringContaining(
          'is unhealthy: failed to commit proposal: Active Alarm(s): NOSPACE \n',
        ),
      });
      const disarmed = await confetctl(['alarm', 'disarm'], '', env);
      expect(disarmed.stdout).toMatch(/^memberID:\d+ alarm:NOSPACE \n$/);
      expect((await program(stock, ['alarm', 'list'], '', env)).stdout).toBe('');
    } finally {
      await small.stop();
    }
  });

  describe('watch', () => {
    const WATCHES = [
      'watch w --prefix',
      'watch w1 --prev-kv',
      'watch w w2',
      'watch w --prefix --prev-kv',
      '--hex watch w1',
    ];

    test.each(['simple', 'fields', 'json'])('history in format %s', async (format) => {
      const { stdout } = await etcdctl(['put', 'w1', 'v1', '-w', 'json']);
      const start = /"revision":(\d+)/.exec(stdout)?.[1] ?? '';
      await etcdctl(['put', 'w1', 'v\n"2']);
      await etcdctl(['del', 'w1']);
      await etcdctl(['txn'], '\nput w1 a\nput w2 b\n\n\n');
      await etcdctl(['put', 'w1', 'END']);
      await Promise.all(
        WATCHES.filter((line) => format === 'simple' || !line.includes('--hex')).map(async (line) => {
          const args = [...line.split(' '), '--rev', start, '-w', format];
          // END as text, in base64 and in hex.
          const expected = await printedBefore(/END|RU5E|\\x45\\x4e\\x44/, stock, args, variables());
          const running = new RunningCommand(args, variables());
          await running.printed(expected);
          expect(running.stdout.slice(0, expected.length)).toBe(expected);
          expect(expected.length).toBeGreaterThan(10);
        }),
      );
    });

    test('exits with 5 for a compacted start revision or an empty range', async () => {
      await etcdctl(['compaction', '3']);
      for (const args of [
        ['watch', 'w1', '--rev', '1'],
        ['watch', 'w1', '--rev', '1', '-w', 'json'],
        ['watch', 'b', 'a'],
      ]) {
        const [expected, actual] = [await etcdctl(args), await ours(args)];
        expect(actual).toEqual(expected);
        expect(actual.exitCode).toBe(5);
      }
    });
  });
});
