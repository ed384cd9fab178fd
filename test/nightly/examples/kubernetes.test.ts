import { beforeAll, describe, expect, test } from 'vitest';
import { expectPrinted } from '../../e2e/examples/nginx-example.ts';
import { eventually } from '../../support/daemon.ts';
import type { KubeApiserver } from '../../support/kube-apiserver.ts';
import { balancerFor, putSlice, startCluster } from './kubernetes-cluster.ts';

const endpoint = (address: string, conditions = {}) => ({ addresses: [address], conditions });

describe('the Kubernetes example', { timeout: 300_000 }, () => {
  let kube: KubeApiserver;
  beforeAll(async () => {
    kube = await startCluster();
  }, 600_000);

  test('HAProxy has the ready endpoints, and keeps them while the API server is down', async () => {
    const { example, request, workers } = await balancerFor(kube);
    await example.startDaemon();
    await example.type('pods');
    await example.type('account');
    const listSync = example.start('follow');
    await eventually(() => example.read('haproxy.cfg'), { what: () => listSync.output });
    await example.type('haproxy');
    await example.shows('only a');
    const firstWorkers = workers();
    await example.type('comes');
    await example.type('in use');
    await example.shows('both');

    const responses = new Set<string>();
    let sending = true;
    const send = async (): Promise<void> => {
      while (sending) responses.add(await request());
    };
    await Promise.all([send(), example.shows('a goes').finally(() => (sending = false))]);
    expect([...responses].sort()).toEqual(['a\n', 'b\n']);
    await expectPrinted(listSync, example.block('changes'));

    await kube.outage(async () => {
      await listSync.printed(/connection to the server .* was refused/);
      expect(await request()).toBe('b\n');
    });
    await putSlice(kube, 'confetd-demo', 'web-6', { addressType: 'IPv6', endpoints: [endpoint('fd00::5')] });
    await expect.poll(() => example.read('haproxy.cfg'), { timeout: 90_000 }).toContain(' [fd00::5]:80\n');
    await example.run('kubectl delete -n confetd-demo endpointslice web-6');
    await expect.poll(() => example.read('haproxy.cfg')).not.toContain('fd00');

    await example.run('./demo-endpoint.sh 8002 false');
    await listSync.printed('min_entries');
    expect(await request()).toBe('b\n');
    await example.run('./demo-endpoint.sh 8001 true');
    await example.shows('only a');
    expect(workers()).toBe(firstWorkers);

    // A service without endpoints doesn't hold up the others.
    const api = () => request({ host: 'api.example.com' });
    await putSlice(kube, 'confetd-demo', 'api-1', { endpoints: [endpoint('10.244.0.9')] });
    await eventually(async () => expect(await api()).toBe('10.244.0.9'));
    await putSlice(kube, 'confetd-demo', 'api-1', { endpoints: [] });
    await eventually(async () => expect(await api()).toContain('503'));
    await example.type('comes');
    await example.type('in use');
    await example.shows('both');
    await example.type('stop');
  });

  test('the script prints only whole lists of usable endpoints, and repeats them without a change', async () => {
    const { example } = await balancerFor(kube);
    const slices = {
      'api-conditions': {
        ports: [
          { name: 'metrics', port: 9100 },
          { name: 'http', port: 80 },
        ],
        endpoints: [
          endpoint('10.244.0.1'),
          endpoint('10.244.0.2', { ready: true }),
          endpoint('10.244.0.3', { ready: false }),
          endpoint('10.244.0.4', { ready: true, terminating: true }),
        ],
      },
      'api-duplicates': { endpoints: [endpoint('10.244.0.1'), endpoint('10.244.0.2', { ready: false })] },
      'api-empty': { ports: null, endpoints: null },
      'api-ipv6': { addressType: 'IPv6', endpoints: [endpoint('fd00::5')] },
      'api-names': { addressType: 'FQDN', endpoints: [endpoint('api.example.com')] },
      'api-unnamed': { ports: [{ port: 81 }], endpoints: [endpoint('10.244.0.6')] },
      'other-service': { endpoints: [endpoint('10.244.0.7')] },
    };
    for (const [name, fields] of Object.entries(slices)) await putSlice(kube, 'default', name, fields);
    const { script, list } = await example.startScript(['./endpoints.sh', 'default', 'http']);
    expect(list()).toEqual({
      '/services/api/10.244.0.1:80': '10.244.0.1:80',
      '/services/api/10.244.0.2:80': '10.244.0.2:80',
      '/services/api/fd00::5:80': '[fd00::5]:80',
      '/services/other/10.244.0.7:80': '10.244.0.7:80',
    });
    const unnamed = await example.startScript(['./endpoints.sh', 'default']);
    expect(Object.values(unnamed.list())).toEqual(['10.244.0.6:81']);
    await script.printed(/^(.+\n)\1/);
  });
});
