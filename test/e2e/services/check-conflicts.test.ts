import { expect, test } from 'vitest';
import { peer } from '../../support/peers.js';
import { startManagedProxy } from './managed-proxy.js';
import { NGINX } from './proxies.js';

test.skipIf(peer('nginx') === undefined)(
  '--check refuses a valid file that a reload would reject',
  async () => {
    const { daemon } = await startManagedProxy(NGINX, {
      sites: (port) => `limit_req_zone {{getv "/main/zone" "$host zone=one:1m"}} rate=1r/s;
server { listen 127.0.0.1:${port}; return 200; }`,
    });
    const put = (zone: string) => daemon.confetctl('put', '--check', '--wait', '/main/zone', zone);
    const { code, stdout, stderr } = await put('$uri zone=one:1m');
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('allow_restart')]);
    expect((await daemon.confetctl('get', '/main/zone')).stdout).toBe('');
    expect(await put('$uri zone=two:1m')).toMatchObject({ code: 0 });
  },
);
