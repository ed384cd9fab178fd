import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { messageOf } from '../../../src/lib/errors.ts';
import { DeleteRangeRequest, KVService, PutRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { Child } from '../../support/child.ts';
import { Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { peer, peers } from '../../support/peers.ts';
import { Load } from './load.ts';
import { HAPROXY, keyPairFiles, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';
import { connectTls, issueKeyPair, type KeyPair, servedSerial } from './tls.ts';
import { TrafficRecord } from './traffic-record.ts';

/** TEST_TRAFFIC_MINUTES=60 reproduces the longest soak test. */
const SECONDS = Number(process.env.TEST_TRAFFIC_MINUTES ?? 0) * 60 || (NIGHTLY ? 120 : 10);
/** After each round of changes, the keys are corrected, and all hosts must converge on them. */
const ROUND_MS = 120_000;
/** Allows for the longest delay between two retries, which is a minute. */
const CONVERGE_MS = 90_000;
/** For each of the six proxies. A long run needs fewer, and leaves the processor to other work. */
const REQUESTS_PER_SECOND = SECONDS > 600 ? { plain: 12, tls: 2 } : { plain: 25, tls: 4 };
const UPSTREAMS = 4;
const HOSTS = ['m1', 'm2', 'm3'];
/** Where a failed run leaves its timeline, logs and files. */
const EVIDENCE = join('out', `traffic-${SEED}`);

/** A host's nginx or HAProxy. All are in front of the same web servers. */
interface Instance {
  readonly name: string;
  readonly kind: ProxyKind;
  readonly directory: string;
  readonly port: number;
  readonly tlsPort: number;
}

/** Takes the lines of the web servers, and lines that may be wrong. */
function configOf({ kind, directory, port, tlsPort }: Instance, servers: string, more: string): string {
  const certificate = `${directory}/${kind.name}.crt`;
  return kind.config(
    kind === NGINX
      ? `  upstream web { ${servers}
  }
  server {
    listen 127.0.0.1:${port};
    listen 127.0.0.1:${tlsPort} ssl;
    ssl_certificate ${certificate};
    ssl_certificate_key ${certificate}.key;
    location / { proxy_pass http://web; }
  }
${more}`
      : `frontend f
    bind 127.0.0.1:${port}
    bind 127.0.0.1:${tlsPort} ssl crt ${certificate}
    default_backend web
backend web${servers}
${more}`,
  );
}

/** The instance's resources, and the files with which it starts. */
function filesOf(instance: Instance, upstream: string, { crt, key }: KeyPair): Record<string, string> {
  const { kind, directory, port } = instance;
  const server = (name: string, address: string) =>
    kind === NGINX ? `\n    server ${address};` : `\n    server ${name} ${address}`;
  const servers = `{{range gets "/web/*"}}${server('{{base .Key}}', '{{.Value}}')}{{end}}`;
  const template = configOf(instance, servers, `{{getv "/${kind.name}" ""}}`);
  const service = kind.service(directory);
  const settings = `service = ${service}\n${kind === NGINX ? `probe = { tcp = "127.0.0.1:${port}" }` : ''}`;
  return {
    [kind.file]: configOf(instance, server('always', upstream), ''),
    [`${kind.name}.crt`]: `${crt}\n`,
    [`${kind.name}.crt.key`]: `${key}\n`,
    ...resourceFiles(directory, kind.file, template, ['/web', `/${kind.name}`], settings),
    ...keyPairFiles(directory, `${kind.name}.crt`, '/tls', service),
  };
}

/** A hook that appends its input to `log`. If `log`.fail exists, it removes that file and fails instead. */
const hook = (log: string, once: 'host' | 'cluster') => `[[hook]]
keys = ["/web", "/nginx", "/haproxy", "/tls"]
on_unchanged = "run"
command = "if test -e ${log}.fail; then rm ${log}.fail; exit 1; fi; cat >> ${log}"
once = "${once}"
`;

/** The revisions that a hook has received, including repetitions. */
function deliveredTo(log: string): readonly number[] {
  const completeLines = readFileSync(log, 'utf8').split('\n').slice(0, -1);
  return completeLines.map((line) => JSON.parse(line).modRevision);
}

describe.skipIf(!peers('nginx', 'haproxy'))('three hosts with nginx and HAProxy under load', () => {
  const record = new TrafficRecord();
  const prng = new Prng(SEED);
  const pick = <T>(of: readonly T[]): T => of[prng.below(of.length)] as T;
  const directories = new Map([...HOSTS, 'cluster'].map((name) => [name, scratch()]));
  const hookLog = (name: string) => join(directories.get(name) ?? '', 'hook.log');
  const instances: Instance[] = [];
  const processes = new Map<string, Child>();
  const upstreamPorts: number[] = [];
  const upstream = () => `127.0.0.1:${pick(upstreamPorts)}`;
  const portHolder = createServer().listen(0, '127.0.0.1');
  let cluster: Cluster;

  /** The revisions of all changes that the store has confirmed. */
  const revisions: number[] = [];
  /** The pair that the store last had both halves of, and the serial numbers of all such pairs. */
  let newest: KeyPair;
  const validSerials = new Set<number>();
  /** The pairs that the certificate and the key in the store belong to. */
  const stored: { crt?: KeyPair; key?: KeyPair } = {};
  /** Puts the second half of a renewal that has begun. */
  let finishRenewal: (() => Promise<void>) | undefined;

  beforeAll(async () => {
    for (let at = 0; at < UPSTREAMS; at++) upstreamPorts.push(await claimPort());
    const frontends = upstreamPorts.map(
      (port) => `frontend u${port}\n    bind 127.0.0.1:${port}\n    http-request return status 200\n`,
    );
    const path = join(scratch(), 'web.cfg');
    writeFileSync(path, HAPROXY.config(frontends.join('')));
    processes.set('web', new Child(peer('haproxy') ?? 'haproxy', ['-f', path]));

    const [always, pair] = [upstream(), await issueKeyPair()];
    for (const name of directories.keys()) writeFileSync(hookLog(name), '');
    for (const host of HOSTS) {
      const directory = directories.get(host) ?? '';
      writeFiles(directory, {
        'conf.d/hooks.toml': hook(hookLog(host), 'host') + hook(hookLog('cluster'), 'cluster'),
      });
      for (const kind of [NGINX, HAPROXY]) {
        const name = `${host}-${kind.name}`;
        const instance = { name, kind, directory, port: await claimPort(), tlsPort: await claimPort() };
        instances.push(instance);
        writeFiles(directory, filesOf(instance, always, pair));
        processes.set(name, kind.start(directory));
      }
    }
    for (const { name, port } of instances)
      await eventually(async () => expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(200), {
        what: () => processes.get(name)?.output ?? '',
      });
    cluster = await Cluster.start({
      kind: 'confetd',
      renders: true,
      heartbeatMs: 100,
      electionMs: 1_000,
      args: (name) => ['--confdir', directories.get(name) ?? ''],
    });
    // A new hook starts at the present, so the first change must wait for it.
    for (const { dataDir } of cluster.members)
      await waitForFile(
        join(dataDir, 'render/hooks.json'),
        (text) => text.match(/"checkpoint"/g)?.length === 2,
      );
    await put('/web/always', always);
    for (const key of ['/nginx', '/haproxy']) await put(key, '');
    for (const half of ['crt', 'key'] as const) await putHalf(half, pair);
  });

  afterAll(async () => {
    await cluster?.close();
    await Promise.all([...processes.values()].map((child) => child.end('SIGTERM')));
    portHolder.close();
  });

  /** Repeats a request that fails, as it does when a busy machine causes an election. */
  const withMember = <T>(call: (member: ClusterMember) => Promise<T>): Promise<T> => {
    const member = pick(cluster.members);
    return eventually(() => call(member), { timeoutMs: 60_000, what: () => cluster.output });
  };

  async function put(key: string, value: string, shown = JSON.stringify(value)): Promise<void> {
    const request = PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(value) });
    const { header } = await withMember((member) => member.call(KVService.put, request));
    revisions.push(Number(header?.revision));
    record.note(`revision ${header?.revision}: put ${key} ${shown}`);
  }

  async function remove(key: string): Promise<void> {
    const request = DeleteRangeRequest.fromPartial({ key: Buffer.from(key) });
    const { header, deleted } = await withMember((member) => member.call(KVService.deleteRange, request));
    if (Number(deleted) === 0) return;
    revisions.push(Number(header?.revision));
    record.note(`revision ${header?.revision}: delete ${key}`);
  }

  async function putHalf(half: 'crt' | 'key', pair: KeyPair): Promise<void> {
    stored[half] = pair;
    if (stored.crt === stored.key) {
      newest = pair;
      validSerials.add(pair.serial);
    }
    await put(`/tls/${half}`, pair[half], `of pair ${pair.serial}`);
  }

  /** Begins a renewal with either half, or finishes it. Other changes come in between. */
  async function continueRenewal(): Promise<void> {
    const finish = finishRenewal;
    finishRenewal = undefined;
    if (finish !== undefined) return finish();
    const pair = await issueKeyPair();
    const [first, second] = prng.chance(0.5) ? (['crt', 'key'] as const) : (['key', 'crt'] as const);
    await putHalf(first, pair);
    finishRenewal = () => putHalf(second, pair);
  }

  /** Puts a certificate or a key whose other half never follows. */
  async function putMismatch(): Promise<void> {
    finishRenewal = undefined;
    await putHalf(pick(['crt', 'key'] as const), await issueKeyPair());
  }

  function randomChange(): Promise<void> {
    const usedPort = (portHolder.address() as AddressInfo).port;
    const badForNginx = [
      'nonsense;',
      'include missing.conf;',
      `server { listen 127.0.0.1:${usedPort}; }`,
      'server { listen unix:/nowhere/a.sock; }',
      'server {',
    ];
    const badForHaproxy = [
      'nonsense',
      `frontend g\n    bind 127.0.0.1:${usedPort}`,
      'backend web\n    server',
    ];
    const failHookOnce = async () => {
      const name = pick([...directories.keys()]);
      record.note(`the next run of the hook of ${name} fails`);
      writeFileSync(`${hookLog(name)}.fail`, '');
    };
    const correct = () => put(pick(['/nginx', '/haproxy']), '');
    return pick([
      () => put(`/web/${pick(['a', 'b', 'c'])}`, upstream()),
      () => remove(`/web/${pick(['a', 'b', 'c'])}`),
      () => put('/nginx', pick(badForNginx)),
      () => put('/haproxy', pick(badForHaproxy)),
      correct,
      correct,
      continueRenewal,
      continueRenewal,
      () => (prng.chance(0.5) ? putMismatch() : failHookOnce()),
    ])();
  }

  const statusOf = async ({ endpoint }: ClusterMember) =>
    (await confetctl(['--endpoints', endpoint, 'status', '--local'])).stdout;

  /** Polls slowly, to leave the processor to the daemons. If `check` keeps failing, records a problem. */
  async function expectSoon(what: string, check: () => Promise<void>): Promise<void> {
    const began = performance.now();
    let lastMessage = '';
    for (;;) {
      try {
        await check();
        return record.note(`after ${Math.round(performance.now() - began)} ms: ${what}`);
      } catch (error) {
        if (messageOf(error) !== lastMessage) record.note(`waiting: ${messageOf(error)}`);
        lastMessage = messageOf(error);
        if (performance.now() - began < CONVERGE_MS) await sleep(500);
        else {
          const statuses = await Promise.all(cluster.members.map(statusOf));
          return record.problem([`not true: ${what}: ${messageOf(error)}`, ...statuses].join('\n'));
        }
      }
    }
  }

  async function expectNewestServed(): Promise<void> {
    for (const { name, tlsPort } of instances) expect(await servedSerial(tlsPort), name).toBe(newest.serial);
  }

  /** Corrects only the keys that are wrong, so that a file that is stuck doesn't get a fresh start. */
  async function converge(round: number): Promise<void> {
    while (stored.crt !== stored.key) await continueRenewal();
    for (const key of ['/nginx', '/haproxy']) await put(key, '');
    await remove(`/web/round${round - 1}`);
    await put(`/web/round${round}`, upstream());
    await expectSoon(`round ${round} has converged`, async () => {
      await expectNewestServed();
      for (const { name, kind, directory } of instances)
        expect(
          readFileSync(join(directory, kind.file), 'utf8').match(/^ +server \S+( \S+|;)$/gm),
          name,
        ).toHaveLength(await countServers());
      for (const member of cluster.members)
        expect(
          (await statusOf(member)).match(/^up to date \S+\s+rev \d+, loaded by (?:nginx|haproxy)$/gm),
          member.name,
        ).toHaveLength(6);
      for (const name of directories.keys()) {
        const delivered = new Set(deliveredTo(hookLog(name)));
        expect(
          revisions.filter((revision) => !delivered.has(revision)),
          `missed by the hook of ${name}`,
        ).toEqual([]);
      }
    });
  }

  async function countServers(): Promise<number> {
    const { stdout } = await confetctl([
      '--endpoints',
      cluster.endpoints,
      'get',
      '--prefix',
      '--keys-only',
      '/web/',
    ]);
    return stdout.split('\n').filter(Boolean).length;
  }

  function startLoads(): readonly Load[] {
    const connectAndCheck = (name: string) => (port: number) => {
      const socket = connectTls(port);
      return socket.once('secureConnect', () => {
        const serial = Number.parseInt(socket.getPeerCertificate().serialNumber, 16);
        if (!validSerials.has(serial))
          record.requestFailed(name, `it has served the incomplete pair ${serial}`);
      });
    };
    const { plain, tls } = REQUESTS_PER_SECOND;
    return [
      new Load(pick(upstreamPorts), tls, { onFailure: (failure) => record.controlFailed(failure) }),
      ...instances.flatMap(({ name, port, tlsPort }) => [
        new Load(port, plain, { onFailure: (failure) => record.requestFailed(name, failure) }),
        new Load(tlsPort, tls, {
          connect: connectAndCheck(name),
          onFailure: (failure) => record.requestFailed(`${name} with TLS`, failure),
        }),
      ]),
    ];
  }

  function saveEvidence(): void {
    const logs = [
      ...processes,
      ...cluster.members.map(({ name, process }) => [`${name}-confetd`, process] as const),
    ];
    const states = cluster.members.map(
      ({ name, dataDir }) => [`${name}-state`, join(dataDir, 'render')] as const,
    );
    record.save(
      EVIDENCE,
      new Map(logs.map(([name, child]) => [name, child?.output ?? ''])),
      new Map([...directories, ...states]),
    );
    console.log(`The timeline, the logs and the files are in ${EVIDENCE}`);
  }

  test(
    `random good and bad changes during ${SECONDS} s fail no request, and reach all files and hooks`,
    async () => {
      try {
        await run();
        expect(record.faults.slice(0, 20)).toEqual([]);
      } catch (error) {
        saveEvidence();
        throw error;
      }
    },
    SECONDS * 1000 + 3 * CONVERGE_MS,
  );

  async function run(): Promise<void> {
    const loads = startLoads();
    let requests = 0;
    try {
      const endMs = performance.now() + SECONDS * 1000;
      for (let round = 1; performance.now() < endMs; round++) {
        const roundEndMs = Math.min(endMs, performance.now() + ROUND_MS);
        // Even the shortest run has a renewal.
        await continueRenewal();
        while (performance.now() < roundEndMs) {
          await sleep(prng.below(1_500));
          await randomChange();
        }
        await converge(round);
        console.log(`seed ${SEED}, round ${round}: ${revisions.length} changes, ${record.summary}`);
        // A long run can be examined while it continues.
        if (record.faults.length > 0 && performance.now() < endMs) saveEvidence();
      }
      await putMismatch();
      await expectSoon('a mismatched pair has failed, and the newest valid pair is served', async () => {
        for (const member of cluster.members)
          expect(
            (await statusOf(member)).match(/^FAILED /gm)?.length ?? 0,
            `failed files of ${member.name}`,
          ).toBeGreaterThanOrEqual(2);
        await expectNewestServed();
      });
    } finally {
      for (const result of await Promise.all(loads.map((load) => load.stop()))) requests += result.requests;
    }
    console.log(`${requests} requests, ${validSerials.size} valid pairs, ${record.summary}`);
    for (const name of directories.keys()) {
      const delivered = deliveredTo(hookLog(name));
      const firstDeliveries = [...new Set(delivered)];
      expect(firstDeliveries, `the order for the hook of ${name}`).toEqual(
        [...firstDeliveries].sort((a, b) => a - b),
      );
      // Only a run that was interrupted is repeated. If each host ran the cluster's hook, there would be three of each.
      expect(delivered.length, `deliveries to the hook of ${name}`).toBeLessThan(
        1.5 * firstDeliveries.length,
      );
    }
  }
});
