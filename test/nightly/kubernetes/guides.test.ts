// The manifests and guides under a real kubelet. The tests share one cluster, in which the server 8002 always has its key.
import { cpSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { Reader } from '../../e2e/how-to/reader.ts';
import { Page } from '../../e2e/operations/lan.ts';
import { BUILD_TIMEOUT_MS } from '../../support/builds.ts';
import type { Child } from '../../support/child.ts';
import { eventually, scratch } from '../../support/daemon.ts';
import { buildImages } from './images.ts';
import { KubernetesNode, NODE_ADDRESS } from './node.ts';
import { startServers, underRequests } from './traffic.ts';

const containers = new Page('how-to/containers.md');
const CURL = 'curl --fail --silent --show-error --max-time 60';
/** The kubelet restarts a container after a backoff, and the cluster's DNS keeps an old address for 30 s. */
const SLOWLY = { timeoutMs: 180_000 };
/** A wrong order of stopping shows only in about one update of seven. */
const UPDATES = Array.from({ length: 20 }, (_, index) => index + 1);

describe('in Kubernetes', { timeout: BUILD_TIMEOUT_MS }, () => {
  let guide: Reader;
  let node: KubernetesNode;
  let servers: Child;
  /** The commands that reach the members and nginx through their services. */
  let confetctl: string;
  let curl: string;

  const restart = (what: string) =>
    node.sh(`kubectl rollout restart ${what}; kubectl rollout status ${what}`);
  const strictPut = (port: number) =>
    node.sh(`${confetctl} put --wait --strict /web/${port} ${NODE_ADDRESS}:${port}`);
  const drain = (port: number, timeout = '15s') =>
    `${confetctl} del --drain --timeout ${timeout} /web/${port}`;
  const sidecarOf = (pod: string) =>
    node.sh(`ctr -n k8s.io tasks ls | awk -v id=$(kubectl get pod ${pod} -o json |
      jq -r '.status.initContainerStatuses[1].containerID | sub(".*/"; "")') '$1 == id { printf $2 }'`);

  async function expectChangesToWork(): Promise<void> {
    await strictPut(8003);
    await node.sh(drain(8003));
  }

  async function membersAreHealthy(): Promise<void> {
    const health = 'kubectl exec confetd-0 -- confetctl endpoint health --cluster 2>&1';
    await eventually(
      async () => expect((await node.sh(health)).match(/is healthy/g)).toHaveLength(3),
      SLOWLY,
    );
    await node.sh('kubectl rollout status statefulset/confetd');
  }

  beforeAll(async () => {
    guide = await Reader.open('containers: A sidecar for nginx in Kubernetes', [], {
      '10.0.0.11': NODE_ADDRESS,
    });
    node = await KubernetesNode.start(await buildImages(guide));
    servers = await startServers(node, 8001, 8002, 8003);
    await node.sh(
      `cd ${guide.directory}\n${containers.block("members' certificates")}${guide.block('certificate')}`,
    );
    expect((await node.sh(containers.block('kubernetes'))).match(/svc:2379/g)).toHaveLength(3);
    await node.sh(`cd ${guide.directory}\n${guide.block('deploy')}`);
    // The node doesn't use the cluster's DNS, and the members' certificate isn't valid for the service's address.
    const admin = `${guide.directory}/certs/admin`;
    const tls = `--insecure-skip-tls-verify --cert ${admin}/client.crt --key ${admin}/client.key`;
    confetctl = `confetctl ${tls} --endpoints https://${await node.serviceAddress('confetd')}:2379`;
    curl = `${CURL} http://${await node.serviceAddress('web')}`;
    await strictPut(8002);
  }, 3 * BUILD_TIMEOUT_MS);

  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      const logs = 'kubectl get pods; kubectl logs -l app --all-containers --prefix --tail 30';
      console.log((await node.run(logs)).stdout);
    }),
  );

  test("the sidecar's guide adds and drains a server, without root and without a warning", async () => {
    guide.expectOutput('put', await node.sh(`exec 2>&1\n${guide.block('put')}`));
    expect(await node.sh(`${curl}/[1-4]`)).toContain('8001');
    await node.sh(guide.block('drain'));
    expect(await node.sh(`${curl}/[1-4]`)).not.toContain('8001');
    expect(await node.sh(`${confetctl} status`)).not.toMatch(/DIFFERENT|confetd-\d/);
    expect(await node.sh('ps -o uid= -C nginx')).toMatch(/^( *33\n)+$/);
    expect(await node.sh('kubectl logs -l app=web -c confetd --tail -1')).not.toMatch(/warn|error/i);
  });

  test.each(UPDATES)('update %i of the sidecars fails no request, strict put or drain', async () => {
    const old = await node.pods('web');
    const logs = old.map((pod) => node.run(`kubectl logs --follow ${pod} -c confetd`));
    await underRequests(node, curl, async () => {
      await node.sh('kubectl rollout restart deployment/web');
      // The connection goes to the pod that stops last, so that it is still open after the update.
      const last = await eventually(async () => {
        const addresses = await node.sh(`kubectl get pods ${old.join(' ')} --ignore-not-found -o json |
          jq -r '(.items // [.])[] | select(.metadata.deletionTimestamp | not).status.podIP'`);
        expect(addresses).toMatch(/^\S+\n$/);
        return addresses.trim();
      }, SLOWLY);
      const held = node.run(`${CURL} http://${last}:8080/hold`);
      await node.sh('kubectl rollout status deployment/web');
      const changes = expectChangesToWork();
      const finishRequest = async (): Promise<void> => {
        await eventually(() => node.sh(`! ${CURL} http://${last}:8080`));
        // This change finds an nginx that has begun to stop.
        const put = strictPut(8001);
        await eventually(async () => expect(await node.sh(`${curl}/[1-4]`)).toContain('8001'));
        servers.write('\n');
        await put;
      };
      await Promise.all([changes, finishRequest()]);
      expect(await held).toMatchObject({ code: 0, stdout: '8002' });
      const startMs = performance.now();
      await node.sh(drain(8001));
      console.log(`the drain took ${Math.round(performance.now() - startMs)} ms`);
    });
    await node.sh(`kubectl wait --for=delete pod ${old.join(' ')}`);
    expect(await node.sh(`${confetctl} status`)).not.toMatch(new RegExp(old.join('|')));
    for (const { stdout } of await Promise.all(logs)) {
      expect(stdout).toContain('this host has left');
      expect(stdout).not.toMatch(/warn|error/i);
    }
  });

  test('a pod whose connection never ends still leaves within its grace period', async () => {
    const [pod = ''] = await node.pods('web');
    const printed = servers.stdout;
    node.spawn(`${CURL} http://$(kubectl get pod ${pod} -o jsonpath={.status.podIP}):8080/hold`);
    await servers.until(() => servers.stdout !== printed, 'the request');
    await underRequests(node, curl, () =>
      Promise.all([node.sh(`kubectl delete pod ${pod}`), expectChangesToWork()]),
    );
    expect(await node.sh(`${confetctl} status`)).not.toContain(pod);
    await node.sh('kubectl rollout status deployment/web');
  });

  test('a sidecar that restarts beside its nginx is waited for, and returns under its name', async () => {
    const [pod = ''] = await node.pods('web');
    await strictPut(8003);
    await underRequests(node, curl, async () => {
      // A paused kubelet can't start the sidecar again before the drain has missed it.
      const pid = await sidecarOf(pod);
      await node.sh(`pkill -STOP kubelet; kill ${pid}; tail --pid ${pid} -f /dev/null`);
      const result = await node.run(drain(8003, '3s'));
      await node.sh('pkill -CONT kubelet');
      expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining(pod) });
      await node.sh(`${confetctl} wait --drain ${NODE_ADDRESS}:8003 --timeout 2m`);

      await eventually(async () => node.sh(`kill -KILL ${await sidecarOf(pod)}`));
      await eventually(() => node.sh(`${confetctl} wait --strict --hosts ${pod}`), SLOWLY);
      await expectChangesToWork();
    });
    expect(await node.sh(`${confetctl} status`)).not.toContain('~');
  });

  test('the example for EndpointSlices follows a rolling update without a failed request or a reload', async () => {
    const readme = new Page('../examples/kubernetes/README.md');
    const directory = scratch();
    cpSync('examples/kubernetes', directory, { recursive: true });
    const block = (label: string) =>
      `cd ${directory}\n${readme.block(label).replaceAll('confetd-demo', 'default')}`;
    node.spawn(`cd ${directory}; confetd --confdir .`);
    await eventually(() => node.sh('confetctl endpoint health'));
    await node.sh(block('account'));
    const listSync = node.spawn(block('follow'));
    await eventually(() => node.sh(`test -e ${directory}/haproxy.cfg`), { what: () => listSync.output });
    await node.sh(block('haproxy'));
    await node.sh(`kubectl patch deployment/web --patch '{"spec": {"minReadySeconds": 5}}'`);
    const processes = await node.sh('pgrep haproxy');
    const old = await node.pods('web');
    await underRequests(node, `${CURL} -H 'Host: web.example.com' http://127.0.0.1:8080`, async () => {
      await restart('deployment/web');
      await node.sh(`kubectl wait --for=delete pod ${old.join(' ')}`);
    });
    expect(listSync.output).toContain('drained');
    expect(await node.sh('pgrep haproxy')).toBe(processes);
  });

  test('a rolling restart of the members fails no put', async () => {
    await underRequests(node, `${curl}; sleep 1; ${confetctl} put /count $SECONDS`, async () => {
      await restart('statefulset/confetd');
      await membersAreHealthy();
    });
    await expectChangesToWork();
  });

  test('a member that has lost its volume refuses to start, and the guide replaces it', async () => {
    await underRequests(node, `${curl}; sleep 1; ${confetctl} put /count $SECONDS`, async () => {
      await node.sh('kubectl delete --wait=false pvc data-confetd-1; kubectl delete pod confetd-1');
      await eventually(
        async () => expect(await node.sh('kubectl logs confetd-1')).toContain('member remove'),
        SLOWLY,
      );
      await node.sh(containers.block('replace a member'));
      await membersAreHealthy();
    });
    const local = await node.sh('kubectl exec confetd-1 -- confetctl get --consistency=s /web/8002');
    expect(local).toContain(`${NODE_ADDRESS}:8002`);
  });

  test('pods are ready while the store is down, even after a restart of their sidecar', async () => {
    const [pod = ''] = await node.pods('web');
    await underRequests(node, curl, async () => {
      await node.sh(`kubectl scale statefulset/confetd --replicas 0
        kubectl wait --for=delete pod -l app=confetd --timeout 2m
        kill -KILL ${await sidecarOf(pod)}
        kubectl wait pod ${pod} '--for=jsonpath={.status.initContainerStatuses[1].restartCount}=1'
        kubectl wait pod -l app=web --for=condition=Ready
        kubectl scale statefulset/confetd --replicas 3`);
      await membersAreHealthy();
    });
    await eventually(() => node.sh(`${confetctl} wait --strict`), SLOWLY);
  });
});
