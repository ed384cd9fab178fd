// A Kubernetes service with 4,000 endpoints, of which one comes and goes. The benchmark uses it too.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { WAIT_MS } from '../../support/child.ts';
import { writeFiles } from '../../support/daemon.ts';
import type { KubeApiserver } from '../../support/kube-apiserver.ts';
import { CONFETD } from '../../support/programs.ts';
import { type balancerFor, putSlice } from './kubernetes-cluster.ts';

/** The namespace that the README uses. */
export const NAMESPACE = 'confetd-demo';
const TEMPLATE = 'templates/haproxy.cfg.hbs';
/** The address that comes and goes: the last one of the first slice. */
export const CHANGING = '10.244.0.100';
/** Lets a client ask for one server, instead of sending 4,000 requests until it is that server's turn. */
const CHOICE = '    use-server %[req.hdr(x-server)] if TRUE\n';

export type Balancer = Awaited<ReturnType<typeof balancerFor>>;

function slice(index: number, length: number): object {
  const endpoint = (_: unknown, host: number) => ({
    addresses: [`10.244.${index}.${host + 1}`],
    conditions: { ready: true },
  });
  return { endpoints: Array.from({ length }, endpoint) };
}

export async function createService(kube: KubeApiserver, namespace: string): Promise<void> {
  await kube.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  for (let index = 0; index < 40; index++) await putSlice(kube, namespace, `web-${index}`, slice(index, 100));
}

export function setEndpoint(kube: KubeApiserver, namespace: string, present: boolean): Promise<void> {
  return putSlice(kube, namespace, 'web-0', slice(0, present ? 100 : 99));
}

export async function untilClientsGet({ request }: Balancer, present: boolean): Promise<void> {
  for (const deadline = Date.now() + WAIT_MS; Date.now() < deadline; await sleep(3)) {
    const address = await request({ 'x-server': `${CHANGING}:80` });
    if (address.startsWith('10.244.') && (address === CHANGING) === present) return;
  }
  throw new Error(`${CHANGING} has not ${present ? 'come' : 'gone'}`);
}

/** Runs the example. Returns the revision of the first list. */
export async function startExample(balancer: Balancer, confetd = CONFETD): Promise<number> {
  const { example } = balancer;
  writeFiles(example.directory, { [TEMPLATE]: example.read(TEMPLATE).replace('    balance', `${CHOICE}$&`) });
  await example.startDaemon(confetd);
  await example.type('account');
  const revision = Number(await example.start('follow').printed(/\d+(?=: haproxy\.cfg)/));
  expect(example.read('haproxy.cfg').match(/^ +server /gm)).toHaveLength(4000);
  await example.type('haproxy');
  await untilClientsGet(balancer, true);
  return revision;
}
