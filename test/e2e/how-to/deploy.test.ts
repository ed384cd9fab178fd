import { expect, test } from 'vitest';
import { peers } from '../../support/peers.js';
import { Reader } from './reader.js';

test.skipIf(!peers('haproxy'))(
  'a rolling deployment and a blue/green switch let requests finish',
  async () => {
    const reader = await Reader.open('deploy', [8080, 8001, 8002, 8003]);
    const daemon = await reader.startDaemon();
    reader.stopServiceAfterTest();
    const slow = reader.inline('curl -sS');
    const quick = slow.replace('/slow', '/');
    const versions = async () => (await reader.run(`${quick}; ${quick}`)).stdout.replace(/-\d+\n/g, ' ');

    await reader.runWithJobs(reader.block('start'));
    await expect.poll(versions).toBe('v1 v1 ');

    const request = reader.run(slow);
    await reader.runWithJobs(reader.block('roll'));
    expect(await request).toMatchObject({ code: 0, stdout: expect.stringMatching(/^v[12]-\d+\n$/) });
    await expect.poll(versions).toBe('v2 v2 ');

    // Green has no server yet.
    const refused = await daemon.confetctl('put', '--drain=127.0.0.1:1', '/web/active', 'green');
    expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining('failed') });
    expect(await versions()).toBe('v2 v2 ');
    expect(await daemon.confetctl('put', '--wait', '/web/active', 'blue')).toMatchObject({ code: 0 });

    await reader.runWithJobs(reader.block('switch'));
    expect(await versions()).toBe('v3 v3 ');
    const blue = 'for file in v2-*.pid; do ps -o stat= -p $(cat $file) | grep -v Z || true; done';
    await expect.poll(async () => (await reader.run(blue)).stdout).toBe('');
  },
);
