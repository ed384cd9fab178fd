import { execFileSync } from 'node:child_process';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { Store } from '../../compat/clients/store.ts';
import { exec } from '../../e2e/docs/terminal.ts';
import { Example } from '../../e2e/examples/example.ts';
import { Child } from '../../support/child.ts';
import { onFinished } from '../../support/cleanups.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { KubeApiserver } from '../../support/kube-apiserver.ts';
import { installedClient } from '../../support/peers.ts';
import { CONFETCTL } from '../../support/programs.ts';

/** Answers on port 80 with the address that was called, and relays a Unix socket to the port of HAProxy. */
const PODS = `
http.createServer(({ socket }, response) => response.end(socket.localAddress)).listen(80, '0.0.0.0');
net.createServer((client) => stream.pipeline(client, net.connect(8080, '127.0.0.1'), client, () => {}))
  .listen(process.argv[1], () => console.log('listening'));`;

/** Downloads the programs if necessary, and starts a kube-apiserver that enforces RBAC. */
export async function startCluster(): Promise<KubeApiserver> {
  execFileSync('test/support/peers/clients.sh', ['kube-apiserver', 'kubectl']);
  const program = `${installedClient('kube-apiserver')}/kube-apiserver`;
  return KubeApiserver.start(program, await Store.start('etcd', 'https'), '--authorization-mode=RBAC');
}

/** Creates or replaces a slice. Its service is the part of its name before the hyphen. */
export async function putSlice(
  kube: KubeApiserver,
  namespace: string,
  name: string,
  fields: object,
): Promise<void> {
  const path = `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`;
  const metadata = { name, labels: { 'kubernetes.io/service-name': name.split('-')[0] } };
  const slice = { metadata, addressType: 'IPv4', ports: [{ name: 'http', port: 80 }], ...fields };
  let response = await kube.call('PUT', `${path}/${name}`, slice);
  if (response.status === 404) response = await kube.call('POST', path, slice);
  expect(response.status, JSON.stringify(response.body)).toBeLessThan(300);
}

/**
 * Copies the example. Kubernetes accepts no loopback address as an endpoint, so HAProxy and the servers run in a network
 * namespace of their own, which has all addresses of 10.244.0.0/16. Needs root.
 */
export async function balancerFor(kube: KubeApiserver, confetctl = CONFETCTL) {
  const haproxy = execFileSync('test/support/peers/haproxy.sh', ['3.2'], { encoding: 'utf8' }).trim();
  const socketPath = join(scratch(), 'relay');
  const setUp = 'ip link set lo up; ip address add 10.244.0.1/16 dev lo; exec "$0" "$@"';
  const pods = new Child('unshare', ['--net', 'sh', '-ec', setUp, process.execPath, '-e', PODS, socketPath]);
  await pods.printed('listening');
  const inside = `nsenter --net --target ${pods.pid}`;
  const example = await Example.copy('kubernetes', [], {
    confetctl: exec(confetctl),
    kubectl: `exec ${installedClient('kubectl')}/kubectl "$@"`,
    haproxy: `exec ${haproxy} "$@"`,
    node: `exec ${inside} ${process.execPath} "$@"`,
    curl: `exec ${inside} /usr/bin/curl "$@"`,
    hostname: 'echo 10.244.0.1',
  });
  writeFiles(example.directory, {
    'admin.json': kube.kubeconfig,
    'README.md': example.read('README.md').replace('/usr/sbin/haproxy', `${inside} haproxy`),
  });
  Object.assign(example.env, { KUBECONFIG: 'admin.json', KUBECACHEDIR: scratch() });
  onFinished(async () => {
    await example.run('kill $(cat haproxy.pid)');
  });
  return {
    example,
    haproxy,
    /** The body of HAProxy's response, or the error. */
    request: (headers = {}): Promise<string> =>
      new Promise<string>((resolve, reject) => {
        get({ socketPath, headers: { host: 'web.example.com', ...headers }, agent: false }, (response) =>
          resolve(text(response)),
        ).on('error', reject);
      }).catch(String),
    /** The process IDs of HAProxy's workers, which change with each reload. */
    workers: (): string =>
      execFileSync('pgrep', ['-P', example.read('haproxy.pid').trim()], { encoding: 'utf8' }),
  };
}
