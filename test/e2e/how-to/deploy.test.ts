import { expect, test } from 'vitest';
import { eventually, writeFiles } from '../../support/daemon.js';
import { peers } from '../../support/peers.js';
import { Reader } from './reader.js';

test.skipIf(!peers('haproxy'))(
  'a rolling deployment and a blue/green switch let requests finish',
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
    expect(await daemon.confetctl('render', 'wait')).toMatchObject({ code: 0 });

    // Green has no server yet.
    const refused = await daemon.confetctl('put', '--drain=127.0.0.1:1', '/active', 'green');
    expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining('failed') });
    expect(await versions()).toBe('v2 v2 ');
    expect(await daemon.confetctl('put', '--wait', '/active', 'blue')).toMatchObject({ code: 0 });

    await reader.followWithJobs('green');
    await reader.follow('switch');
    expect(await versions()).toBe('v3 v3 ');
    const blue = 'for file in v2-*.pid; do ps -o stat= -p $(cat $file) | grep -v Z || true; done';
    await expect.poll(async () => (await reader.run(blue)).stdout).toBe('');
  },
);
