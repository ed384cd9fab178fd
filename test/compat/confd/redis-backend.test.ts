import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confdir, confetd, rendered } from '../../support/confd-directory.ts';
import { spawnConfetd, waitForFile } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { type Redis, startRedis } from '../../support/redis.ts';

describe.skipIf(peer('redis-server') === undefined)('confetd redis', () => {
  let redis: Redis;
  beforeAll(async () => {
    redis = await startRedis();
  });
  afterAll(() => redis?.stop());

  test('renders once with -onetime, and after every change as a daemon', async () => {
    await redis.put('/app/a', '1');
    const directory = confdir();
    const { code, stderr } = await confetd(directory, [
      'redis',
      '-n',
      redis.node,
      '-onetime',
      '-log-level=info',
    ]);
    expect([code, stderr]).toEqual([0, expect.stringContaining(`Backend source(s) set to ${redis.node}`)]);
    expect(rendered(directory)).toBe('a=1 \n');
    const daemon = spawnConfetd(['-backend', 'redis', '-node', redis.node, '-confdir', directory], {
      cwd: directory,
    });
    await daemon.printed('Starting confd');
    await redis.put('/app/a', '2');
    await waitForFile(join(directory, 'app.out'), (text) => text === 'a=2 \n', { what: () => daemon.output });
    await daemon.printed(/ INFO Target config \S+app\.out has been updated revision=\d+ because=/);
    expect((await daemon.end('SIGTERM')).code).toBe(0);
  });
});
