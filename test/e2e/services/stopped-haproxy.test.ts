import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { daemonPids, killDaemon } from '../recipes/processes.ts';
import { queryHttp } from '../recipes/query.ts';
import { HAPROXY, resourceFiles } from './proxies.ts';

test.skipIf(peer('haproxy') === undefined)(
  'a stopped HAProxy without a unit stays down until a retry, which starts it as it ran before, if confetd has seen that',
  async () => {
    const [directory, home] = [scratch(), scratch()];
    const [port, otherPort] = [await claimPort(), await claimPort()];
    const site = (at: number, text: string): string => `frontend site${at}
    bind 127.0.0.1:${at}
    http-request return status 200 content-type text/plain string ${text}\n`;
    writeFiles(directory, {
      'haproxy.cfg': HAPROXY.config(site(port, '1')),
      'more sites.cfg': site(otherPort, '"$ANSWER"'),
    });
    const template = HAPROXY.config(site(port, '{{getv "/text" "1"}}'));
    const service = `service = ${HAPROXY.service(directory)}`;
    writeFiles(home, resourceFiles(directory, 'haproxy.cfg', template, ['/text'], service));
    const options = `-W -D -S ${directory}/own.sock -p haproxy.pid -f haproxy.cfg -f 'more sites.cfg'`;
    onTestFinished(() => killDaemon(directory));
    await run('sh', ['-c', `ANSWER=42 ${peer('haproxy')} ${options} >/dev/null 2>&1`], { cwd: directory });
    let daemon = await Daemon.start({ cwd: home, args: ['--confdir', home] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const put = (text: string) =>
      daemon.confetctl('put', '--wait', '--check=false', '--strict', '/text', text);
    expect(await put('2')).toMatchObject({ code: 0 });

    async function stop(): Promise<void> {
      process.kill(Number(readFileSync(join(directory, 'haproxy.pid'), 'utf8')), 'SIGTERM');
      await eventually(() => expect(daemonPids(directory)).toEqual([]));
    }

    // The second round shows that a retry counts only once.
    for (const serial of [3, 4]) {
      await stop();
      const { code, stderr } = await put(String(serial));
      expect([code, stderr]).toEqual([1, expect.stringContaining('retry')]);
      expect(daemonPids(directory)).toEqual([]);

      const retried = await daemon.confetctl('retry');
      expect(retried.code, retried.stderr).toBe(0);
      const waited = await daemon.confetctl('wait', '--local', '--strict');
      expect(waited.code, retried.stdout + waited.stderr + daemon.process.output).toBe(0);
      expect([await queryHttp(port), await queryHttp(otherPort)]).toEqual([serial, 42]);
    }

    // A new confetd doesn't know of the second file.
    await daemon.stop();
    await stop();
    daemon = await Daemon.start({ cwd: home, args: ['--confdir', home] });
    const { stderr } = await put('5');
    expect(stderr).toContain('start it by hand');
    expect(stderr).not.toContain('confetctl retry');
    await daemon.confetctl('retry');
    const waited = await daemon.confetctl('wait', '--local', '--strict');
    expect([waited.code, daemonPids(directory)]).toEqual([1, []]);
  },
);

test.skipIf(peer('haproxy') === undefined)(
  'with allow_restart, HAProxy gets the mode of its socket, and loses the variable that its file had set',
  async () => {
    const [directory, home, port] = [scratch(), scratch(), await claimPort()];
    const config = (mode: string, line: string): string => `global
    stats socket ${directory}/admin.sock mode ${mode}
    ${line}
${HAPROXY.config(`frontend site
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain string "\${ANSWER-0}"`)}`;
    writeFiles(directory, { 'haproxy.cfg': config('666', 'setenv ANSWER 1') });
    const template = config('{{getv "/mode" "666"}}', '{{getv "/line" "setenv ANSWER 1"}}');
    const service = `service = ${HAPROXY.service(directory).replace('{', '{ allow_restart = true,')}`;
    writeFiles(home, resourceFiles(directory, 'haproxy.cfg', template, ['/mode', '/line'], service));
    onTestFinished(() => killDaemon(directory));
    const command = `${peer('haproxy')} -W -D -S ${directory}/own.sock -p haproxy.pid -f ${directory}/haproxy.cfg >/dev/null 2>&1`;
    await run('sh', ['-c', command], { cwd: directory });
    const daemon = await Daemon.start({ cwd: home, args: ['--confdir', home] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    expect(await daemon.confetctl('put', '--wait', '/line', '')).toMatchObject({ code: 0 });
    expect(await queryHttp(port)).toBe(0);
    expect(await daemon.confetctl('put', '--wait', '/mode', '600')).toMatchObject({ code: 0 });
    expect(statSync(join(directory, 'admin.sock')).mode & 0o777).toBe(0o600);
  },
);
