import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { confetctl, program, type Run, RunningCommand } from '../../support/confetctl.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { NO_RENDERER } from '../../support/messages.ts';
import { peer, peers } from '../../support/peers.ts';

describe.skipIf(!peers('etcd', 'etcdctl'))('confetctl against a real etcd', () => {
  let etcd: RealEtcd;
  const env = () => ({ ETCDCTL_ENDPOINTS: etcd.endpoint });
  const etcdctl = (...argv: string[]): Promise<Run> => program(peer('etcdctl') ?? '', argv, '', env());
  const start = (...argv: string[]): RunningCommand => new RunningCommand(argv, env());
  const run = (...argv: string[]): Promise<Run> => confetctl(argv, '', env());
  const currentRevision = async (): Promise<string> =>
    /"revision":(\d+)/.exec((await etcdctl('get', 'x', '-w', 'json')).stdout)?.[1] ?? '1';

  beforeAll(async () => {
    etcd = await startEtcd();
  });

  afterAll(async () => {
    await etcd?.stop();
  });

  test('put --wait against a plain etcd stores the key and says that nothing renders', async () => {
    expect(await run('put', '--wait', '--timeout=1s', 'w', 'v')).toMatchObject({
      exitCode: 1,
      stdout: 'OK\n',
      stderr: expect.stringContaining('is stored, but no host has reported'),
    });
    expect(await run('put', '--wait', '--local', 'w', 'v')).toMatchObject({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringContaining(`nothing was stored: ${NO_RENDERER}`),
    });
    expect(await run('status', '--local')).toMatchObject({ exitCode: 1 });
  });

  test('watch -- cmd runs for each event with quoted variables', async () => {
    const rev = String(Number(await currentRevision()) + 1);
    const watch = start(
      'watch',
      'e',
      '--rev',
      rev,
      '--',
      'sh',
      '-c',
      'echo "$ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE $ETCD_WATCH_REVISION"',
    );
    await etcdctl('put', 'e', 'a "b"');
    await watch.printed(`"PUT" "e" "a \\"b\\"" ${rev}\n`);
    await etcdctl('del', 'e');
    await watch.printed(`"DELETE" "e" "" ${Number(rev) + 1}\n`);
    expect(watch.stdout).toBe(
      `PUT\ne\na "b"\n"PUT" "e" "a \\"b\\"" ${rev}\nDELETE\ne\n\n"DELETE" "e" "" ${Number(rev) + 1}\n`,
    );
  });

  test('a command that fails ends the watch with exit 1', async () => {
    const rev = String(Number(await currentRevision()) + 1);
    await etcdctl('put', 'e', '1');
    const result = await start('watch', 'e', '--rev', rev, '--', 'sh', '-c', 'exit 3').result;
    expect(result).toMatchObject({
      exitCode: 1,
      stderr: 'command ["sh" "-c" "exit 3"] error (exit status 3)\n',
    });
  });

  test('ETCDCTL_WATCH_KEY names the key', async () => {
    const watch = new RunningCommand(['watch', '--rev', await currentRevision()], {
      ...env(),
      ETCDCTL_WATCH_KEY: 'from-env',
    });
    await etcdctl('put', 'from-env', 'x');
    await watch.printed('PUT\nfrom-env\nx\n');
  });

  test('watch -i handles several watches, progress requests and invalid commands until standard input ends', async () => {
    const watch = start('watch', '-i');
    watch.write('watch i1\nwatch --prev-kv "i2" -- echo hello\nnonsense x\n\nwatch\nprogress\n');
    await watch.printedOnStderr('Invalid command watch (command type or key is not provided)');
    await watch.printed('progress notify: ');
    await etcdctl('put', 'i1', '1');
    await etcdctl('put', 'i2', '2');
    await watch.printed('PUT\ni1\n1\n');
    await watch.printed('PUT\ni2\n2\nhello\n');
    watch.end();
    expect(await watch.result).toMatchObject({
      exitCode: 3,
      stderr: [
        'Invalid command nonsense x (only support watch)',
        'Invalid command:  (watch and progress supported)',
        'Invalid command watch (command type or key is not provided)',
        'Error: Error reading watch request line: EOF',
        '',
      ].join('\n'),
    });
  });

  test('lock: is held until interrupted, and excludes both etcdctl and confetctl', async () => {
    const first = start('lock', 'm1');
    await first.printed('m1/');
    expect(first.stdout).toMatch(/^m1\/[0-9a-f]+\n\n$/);
    const second = program(
      peer('etcdctl') ?? '',
      ['lock', 'm1', '--', 'sh', '-c', 'echo $ETCD_LOCK_KEY'],
      '',
      env(),
    );
    // The second client is queued once its key exists.
    while ((await etcdctl('get', 'm1/', '--prefix', '--keys-only')).stdout.trim().split(/\n+/).length < 2);
    const third = start('lock', 'm1', '--', 'sh', '-c', 'echo third $ETCD_LOCK_KEY $ETCD_LOCK_REV');
    first.interrupt();
    expect((await first.result).exitCode).toBe(0);
    expect((await second).stdout).toMatch(/^m1\/[0-9a-f]+\n$/);
    expect((await third.result).stdout).toMatch(/^third m1\/[0-9a-f]+ \d+\n$/);
    expect((await etcdctl('get', 'm1', '--prefix')).stdout).toBe('');
  });

  test("lock: passes its command's exit code on, and releases the lock", async () => {
    expect(await run('lock', 'm2', '--', 'sh', '-c', 'exit 3')).toMatchObject({
      exitCode: 3,
      stderr: 'Error: exit status 3\n',
    });
    expect(await run('lock', 'm2', '--', 'sh', '-c', 'kill $$')).toMatchObject({ exitCode: 255 });
    expect(await run('lock', 'm2', '--', 'echo', 'free')).toMatchObject({ exitCode: 0, stdout: 'free\n' });
  });

  test('elect: the second candidate takes over when the leader resigns, and an observer sees both', async () => {
    const observer = start('elect', '-l', 'vote');
    const first = start('elect', 'vote', 'one');
    await observer.printed('\none\n');
    await first.printed('\none\n');
    const second = start('elect', 'vote', 'two');
    while ((await etcdctl('get', 'vote/', '--prefix', '--keys-only')).stdout.trim().split(/\n+/).length < 2);
    expect(second.stdout).toBe('');
    first.interrupt();
    expect((await first.result).exitCode).toBe(0);
    await second.printed('\ntwo\n');
    await observer.printed('\ntwo\n');
    second.interrupt();
    observer.interrupt();
    expect((await observer.result).stdout).toMatch(/^vote\/[0-9a-f]+\none\nvote\/[0-9a-f]+\ntwo\n$/);
    expect((await second.result).exitCode).toBe(0);
    expect((await etcdctl('get', 'vote', '--prefix')).stdout).toBe('');
  });

  test('lease keep-alive prints each renewal, and exits when the lease is revoked', async () => {
    const id = (await etcdctl('lease', 'grant', '2')).stdout.split(' ')[1] ?? '';
    const keepAlive = start('lease', 'keep-alive', id);
    await keepAlive.printed(`lease ${id} keepalived with TTL(2)\n`);
    await etcdctl('lease', 'revoke', id);
    expect(await keepAlive.result).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining(`lease ${id} expired or revoked.\n`),
    });
  });

  test('exec-watch runs its command for each change, one at a time, also after a failure', async () => {
    const index = await currentRevision();
    await etcdctl('put', 'x/1', 'a "b"');
    await etcdctl('put', 'x/2', 'x'.repeat(70_000));
    await etcdctl('del', '--prefix', 'x/');
    const script = `echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY=\${ETCD_WATCH_VALUE-unset} $((ETCD_WATCH_MODIFIED_INDEX - ${index}))"; sleep 0.02; echo end; exit 3`;
    const watch = start('exec-watch', '-r', 'x', '--after-index', index, '--', 'sh', '-c', script);
    await watch.printed('delete x/2= 3\nend\n');
    watch.interrupt();
    const { exitCode, stdout, stderr } = await watch.result;
    expect(exitCode).toBe(0);
    expect(stdout).toBe(
      'set x/1=a "b" 1\nend\nset x/2=unset 2\nend\ndelete x/1= 3\nend\ndelete x/2= 3\nend\n',
    );
    expect(stderr).toMatch(
      /^sh failed for "x\/1" at revision \d+: exit status 3\nwarning: ETCD_WATCH_VALUE is not set for "x\/2"/,
    );
  });

  test("exec-watch exits if its command can't be started, or if changes have been compacted", async () => {
    await etcdctl('put', '/gone', '1');
    const args = ['exec-watch', 'gone', '--rev', await currentRevision(), '--'];
    expect(await run(...args, './missing')).toMatchObject({ exitCode: 1 });
    await etcdctl('put', '/gone', '2');
    await etcdctl('compact', await currentRevision());
    expect(await run(...args, 'true')).toMatchObject({
      exitCode: 5,
      stderr: expect.stringContaining('compacted'),
    });
  });

  test('exec-watch survives a restart of etcd after a compaction during which its key was idle', async () => {
    const own = await startEtcd('--experimental-watch-progress-notify-interval=100ms');
    onTestFinished(() => own.stop());
    const ownEnv = { ETCDCTL_ENDPOINTS: own.endpoint };
    const ctl = (...argv: string[]): Promise<Run> => confetctl(argv, '', ownEnv);
    const watch = new RunningCommand(
      ['exec-watch', 'k', '--rev=1', '--', 'printenv', 'CONFETD_VALUE'],
      ownEnv,
    );
    await ctl('put', '/k', 'before');
    await watch.printed('before\n');
    for (const value of ['3', '4', '5']) await ctl('put', 'other', value);
    // This watch shows when etcd has told its idle watches the revision.
    const idle = new RunningCommand(['watch', '/idle', '--progress-notify'], ownEnv);
    await idle.printed('progress notify: 5\n'.repeat(4));
    await ctl('compaction', '--physical', '5');
    await own.kill();
    await own.restart();
    await ctl('put', '/k', 'after');
    await Promise.race([watch.printed('after\n'), watch.result]);
    watch.interrupt();
    expect(await watch.result).toMatchObject({ exitCode: 0, stdout: 'before\nafter\n' });
  });

  test('exec-watch sees what set writes, and get and del say that they mean another key', async () => {
    const rev = String(Number(await currentRevision()) + 1);
    const script = 'echo $CONFETD_CHANGE $CONFETD_KEY $CONFETD_VALUE $CONFETD_PREVIOUS';
    const watch = start('exec-watch', 'mykey', '--rev', rev, '--', 'sh', '-c', script);
    await etcdctl('put', '/mykey', '1');
    await watch.printed('created /mykey 1\n');
    await etcdctl('put', '/mykey', '1');
    await watch.printed('unchanged /mykey 1 1\n');
    watch.interrupt();
    expect((await watch.result).exitCode).toBe(0);
    const stderr = expect.stringContaining('"/mykey" exists, which is another key than "mykey"');
    expect(await run('get', 'mykey')).toMatchObject({ exitCode: 0, stdout: '', stderr });
    expect(await run('del', 'mykey')).toMatchObject({ exitCode: 0, stdout: '0\n', stderr });
  });

  test("exec-watch leaves out the hosts' records, unless it is given their directory", async () => {
    const args = ['--prefix', '--after-index', await currentRevision(), '--', 'printenv', 'CONFETD_KEY'];
    for (const key of ['/_confetd/hosts/web', '/Before', '/past']) await etcdctl('put', key, '1');
    const [all, records] = [start('exec-watch', '/', ...args), start('exec-watch', '/_confetd/', ...args)];
    await Promise.all([all.printed('/Before\n'), all.printed('/past\n'), records.printed('/hosts/web\n')]);
    all.interrupt();
    records.interrupt();
    expect((await all.result).stdout.split('\n').sort()).toEqual(['', '/Before', '/past']);
    await records.result;
    await etcdctl('del', '/_confetd/hosts/web');
  });

  test('exec-watch --recursive watches only the directory, and a missing command is rejected', async () => {
    const rev = String(Number(await currentRevision()) + 1);
    const watch = start(
      'exec-watch',
      '--recursive',
      '/foo',
      '--rev',
      rev,
      '--',
      'sh',
      '-c',
      'echo "$ETCD_WATCH_KEY"',
    );
    await etcdctl('put', '/foobar', '1');
    await etcdctl('put', '/foo/a', '1');
    await watch.printed('/foo/a\n');
    watch.interrupt();
    expect((await watch.result).stdout).toBe('/foo/a\n');
    expect(await run('exec-watch', 'k')).toMatchObject({ exitCode: 128 });
  });
});
