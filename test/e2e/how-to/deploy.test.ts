import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

test.skipIf(!peers('haproxy'))(
  'a rolling deployment and a blue/green switch let requests finish, and a bad release is stopped',
  async () => {
    const reader = await Reader.open('deploy', [8080, 8001, 8002, 8003]);
    const daemon = await reader.startDaemon([
      ...reader.inline('confetd --').split(' ').slice(1),
      '--name',
      'lb1',
    ]);
    reader.stopServiceAfterTest();
    const quick = reader.inline('curl -sS');
    const versions = async () => (await reader.run(`${quick}; ${quick}`)).stdout.replace(/-\d+\n/g, ' ');

    await reader.followWithJobs('start');
    await expect.poll(versions).toBe('v1 v1 ');

    // On a busy machine, the drain can miss the slow request, or count a health check too.
    await eventually(async () => {
      await reader.run('rm -f answers.txt');
      const { code, stdout } = await reader.run(`exec 2>&1\n${reader.block('drain')}wait`);
      await reader.follow('back');
      // A failed drain fails the test even if the next attempt succeeds.
      expect.soft(code, stdout).toBe(0);
      reader.expectOutput('drain', stdout);
      await reader.follow('answers');
    });

    const answers = new Set<string>();
    const traffic = new AbortController();
    onTestFinished(() => traffic.abort());
    const client = (async () => {
      while (!traffic.signal.aborted) {
        const response = await fetch(quick.replace('curl -sS ', '')).catch(() => undefined);
        await response?.text();
        answers.add(`${response?.status}`);
        await delay(10);
      }
    })();
    // Without the loop's own health check, the bad release gets as far as HAProxy's.
    const healthCheck = /^ +curl .*\/health .*\n/m.exec(reader.block('roll'))?.[0] ?? '';
    const badRoll = reader
      .block('roll')
      .replace(healthCheck, 'until curl -fso /dev/null http://127.0.0.1:$port/; do sleep 0.1; done\n')
      .replace('v2-', 'bad-')
      .replace('--timeout 30s', '--timeout 5s');
    const stopped = await reader.runWithJobs(`exec 2>&1\n${badRoll}`);
    traffic.abort();
    await client;
    reader.expectOutput('bad release', stopped.slice(stopped.indexOf('warning:')));
    expect([[...answers], await versions()]).toEqual([['200'], 'v1 v1 ']);

    // A repeated command judges the server again, also if it asks the hosts through the store.
    const repeated = await reader.run(`${reader.block('bad release').trim()} --hosts lb1 --timeout 2s`);
    expect(repeated).toMatchObject({ code: 1, stderr: expect.stringContaining('L7STS 500') });

    const ready = healthCheck.replace('--retry 30', '--retry 0');
    const tested = await reader.run(`${badRoll.split('\n')[0]}\n${ready}echo added\ndone`);
    expect(tested.stdout).toMatch(/^\d+ is unhealthy\n$/);

    // The loop puts the last healthy server back, instead of stopping it.
    const refusal = await reader.run(badRoll.replace(/in \d+/, 'in'));
    expect(refusal.stderr).toMatch(
      /no server is up in backend web.*\n.*confetctl rollback --revision=\d+ --wait \/web\//,
    );
    expect(await versions()).toBe('v1 v1 ');
    await reader.run('for file in bad-*.pid; do mv $file $(echo $file | sed s/bad/v1/); done');

    const request = reader.run(`${quick}slow`);
    await reader.followWithJobs('roll');
    expect(await request).toMatchObject({ code: 0, stdout: expect.stringMatching(/^v[12]-\d+\n$/) });
    await expect.poll(versions).toBe('v2 v2 ');

    writeFiles(reader.directory, {
      'templates/haproxy.cfg.hbs': reader
        .block('templates/haproxy.cfg.hbs')
        .replace(/^listen web.*/ms, reader.block('blue and green')),
      'conf.d/haproxy.toml': reader.block('conf.d/haproxy.toml') + reader.block('probe'),
    });
    expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });

    // Green has no server yet.
    const toGreen = ['put', '--drain=127.0.0.1:1', '/active', 'green'];
    const refused = await daemon.confetctl(...toGreen);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was stored') });
    const rolledBack = await daemon.confetctl(...toGreen, '--check=false');
    expect(rolledBack).toMatchObject({ code: 1, stdout: expect.stringContaining('failed') });
    expect(await versions()).toBe('v2 v2 ');
    expect(await daemon.confetctl('put', '--wait', '/active', 'blue')).toMatchObject({ code: 0 });

    await reader.followWithJobs('green');
    await reader.follow('switch');
    expect(await versions()).toBe('v3 v3 ');
    const blue = 'for file in v2-*.pid; do ps -o stat= -p $(cat $file) | grep -v Z || true; done';
    await expect.poll(async () => (await reader.run(blue)).stdout).toBe('');
  },
);
