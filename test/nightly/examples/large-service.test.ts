import { expect, test } from 'vitest';
import { spawnConfetctl } from '../../support/daemon.ts';
import { balancerFor, startCluster } from './kubernetes-cluster.ts';
import {
  CHANGING,
  createService,
  NAMESPACE,
  setEndpoint,
  startExample,
  untilClientsGet,
} from './large-service.ts';

test('one of 4,000 endpoints that comes or goes writes one key, and causes no reload', {
  timeout: 900_000,
}, async () => {
  const kube = await startCluster();
  await createService(kube, NAMESPACE);
  const balancer = await balancerFor(kube);
  const revision = await startExample(balancer);
  const workers = balancer.workers();
  const watch = spawnConfetctl(['watch', '--prefix', '/services/web/', `--rev=${revision + 1}`], {
    env: balancer.example.env,
  });
  const writes = (): string[] => watch.stdout.match(/^(PUT|DELETE)\n.*\n/gm) ?? [];
  const expected: string[] = [];
  for (const present of [false, true, false, true]) {
    expected.push(`${present ? 'PUT' : 'DELETE'}\n/services/web/${CHANGING}:80\n`);
    await setEndpoint(kube, NAMESPACE, present);
    await watch.until(() => writes().length >= expected.length, 'the write');
    await untilClientsGet(balancer, present);
    expect(writes()).toEqual(expected);
    expect(balancer.workers()).toBe(workers);
  }
});
