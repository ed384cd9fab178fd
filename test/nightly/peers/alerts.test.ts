// A real Prometheus runs packaging/alerts.yml, with seconds for minutes, while troubles come and go in a cluster.
// m1 and m2 render files for an nginx each. m3 has no files, but a small disk and a certificate.

import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../compat/etcd/rpc.ts';
import { Service } from '../../e2e/answers/services.ts';
import { NGINX, resourceFiles } from '../../e2e/services/proxies.ts';
import { issue } from '../../support/certificates.ts';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { exportedProblems } from '../../support/metrics.ts';
import { peers } from '../../support/peers.ts';
import { type Prometheus, RULES, startPrometheus } from '../../support/prometheus.ts';
import { smallDisk } from '../../support/small-disk.ts';

const TIMEOUT_MS = 120_000;
const SITES = ['shop', 'blog'];

interface Alert {
  readonly state: 'pending' | 'firing';
  readonly labels: Readonly<Record<string, string | undefined>>;
  readonly annotations: { readonly summary: string; readonly description: string };
}

/** A directory for confetd and nginx. The site `shop` has a list of servers, and `blog` has a rollout. */
async function createHost() {
  const directory = scratch();
  const nginx = new Service('nginx', directory, await claimPort());
  const servers = '{{range gets "/web/*"}}server {{.Value}};{{else}}server 127.0.0.1:1 down;{{end}}';
  const blog = `server { listen 127.0.0.1:${await claimPort()}; client_max_body_size {{getv "/limit" "1m"}}; }`;
  writeFiles(directory, {
    [NGINX.file]: NGINX.config(
      `server { listen 127.0.0.1:${nginx.port}; add_header x-says $pid; return 200; }\ninclude enabled/*;`,
    ),
    ...resourceFiles(directory, 'shop', `upstream shop { ${servers} }\n`, ['/web'], nginx.setting),
    ...resourceFiles(
      directory,
      'blog',
      blog,
      ['/limit'],
      `${nginx.setting}\nrollout = { healthy_for = "100ms" }`,
    ),
  });
  for (const name of ['run', 'enabled']) mkdirSync(join(directory, name));
  return {
    directory,
    nginx,
    link: (site: string) => symlinkSync(join(directory, site), join(directory, 'enabled', site)),
  };
}

const disk = peers('prometheus', 'nginx') ? smallDisk(300) : undefined;

describe.skipIf(disk === undefined)('an alert fires and ends', { timeout: 3 * TIMEOUT_MS }, () => {
  const mounted = disk ?? '';
  const certificates = scratch();
  let hosts: Record<'m1' | 'm2', Awaited<ReturnType<typeof createHost>>>;
  let cluster: Cluster;
  let prometheus: Prometheus;

  const ask = (member: string, ...args: string[]) =>
    confetctl(['--endpoints', cluster.member(member).endpoint, ...args]);
  const succeeds = async (...args: string[]) =>
    expect(await ask('m1', ...args)).toMatchObject({ exitCode: 0 });
  const memberOf = ({ labels }: Alert): string =>
    cluster.members.find(({ endpoint }) => endpoint === labels.instance)?.name ?? '';
  const readAlerts = async () => (await prometheus.get<{ alerts: readonly Alert[] }>('alerts')).alerts;

  /** An alert's severity and summary, with the names of members and files in place of addresses and paths. */
  function lineOf(alert: Alert): string {
    const summary = alert.annotations.summary.replace(alert.labels.instance ?? '', memberOf(alert));
    return `${alert.state === 'firing' ? alert.labels.severity : 'pending'} ${summary.replace(/^\/\S*\//, '')}`;
  }

  /** Waits until exactly these alerts fire, and none is pending. The command that an alert advises must know its reasons. */
  async function expectAlerts(...lines: string[]): Promise<void> {
    const alerts = await eventually(
      async () => {
        const now = await readAlerts();
        const actual = now.map(lineOf).sort();
        expect(actual, JSON.stringify(actual)).toEqual(lines.sort());
        return now;
      },
      { timeoutMs: TIMEOUT_MS },
    );
    for (const alert of alerts) {
      const [, command] = /^`confetctl (status.*?)`/.exec(alert.annotations.description) ?? [];
      if (command === undefined) continue;
      const { stdout, stderr } = await ask(memberOf(alert), ...command.split(' '), '-w', 'json');
      for (const reason of alert.annotations.summary.split(': ')[1]?.split(' ') ?? [])
        expect(stdout, stderr).toContain(`"${reason}"`);
    }
  }

  async function installCertificate(days: number): Promise<void> {
    const { crt, key } = await issue('m3', { validToMs: Date.now() + days * 86_400_000 });
    writeFiles(certificates, { crt, key });
  }

  beforeAll(async () => {
    hosts = { m1: await createHost(), m2: await createHost() };
    await installCertificate(365);
    const flags: Record<string, readonly string[]> = {
      m1: ['--confdir', hosts.m1.directory, '--interval=5'],
      m2: ['--confdir', hosts.m2.directory, '--interval=5'],
      m3: [
        '--no-render',
        ...['--listen-metrics-urls', `https://127.0.0.1:${await claimPort()}`],
        ...['--cert-file', join(certificates, 'crt'), '--key-file', join(certificates, 'key')],
      ],
    };
    cluster = await Cluster.start({
      kind: 'confetd',
      renders: true,
      electionMs: 1_000,
      args: (name) => flags[name] ?? [],
      dataDir: (name) => (name === 'm3' ? join(mounted, 'data') : undefined),
    });
    await succeeds('put', '/web/a', '127.0.0.1:81');
    await eventually(() => succeeds('wait'));
    for (const { link, nginx } of Object.values(hosts)) {
      SITES.forEach(link);
      await nginx.start();
    }
    await eventually(() => succeeds('wait', '--strict'));
    const rules = readFileSync(RULES, 'utf8').replaceAll(/(for: \d+)m/g, '$1s');
    prometheus = await startPrometheus(
      cluster.members.map(({ endpoint }) => endpoint),
      rules,
    );
    await eventually(async () => {
      const { result } = await prometheus.get<{ result: unknown[] }>('query', { query: 'up == 1' });
      expect(result).toHaveLength(3);
    });
  }, TIMEOUT_MS);

  beforeEach(() => expectAlerts(), TIMEOUT_MS);

  afterAll(async () => {
    await prometheus?.process.end('SIGTERM');
    await cluster?.close();
    for (const { nginx } of Object.values(hosts)) await nginx.kill();
    execFileSync('umount', ['-l', mounted]);
  });

  test('when all servers of a list are deleted', async () => {
    await succeeds('del', '--prefix', '/web/');
    await expectAlerts('warning shop on m1: KeysDeleted', 'warning shop on m2: KeysDeleted');
    await succeeds('put', '/web/a', '127.0.0.1:81');
    await expectAlerts();
  });

  test('when nginx is stopped', async () => {
    await hosts.m1.nginx.stop();
    await expectAlerts(...SITES.map((site) => `warning ${site} on m1: NotRunning`));
    await hosts.m1.nginx.start();
    await expectAlerts();
  });

  test('when nginx has crashed', async () => {
    await hosts.m1.nginx.kill();
    await expectAlerts(...SITES.map((site) => `critical ${site} on m1: ServiceCrashed`));
    await hosts.m1.nginx.start();
    await expectAlerts();
  });

  test("when a site's link is removed", async () => {
    const { directory, nginx, link } = hosts.m1;
    rmSync(join(directory, 'enabled/shop'));
    await nginx.reload();
    await expectAlerts('warning shop on m1: NotIncluded');
    link('shop');
    await nginx.reload();
    await expectAlerts();
  });

  test('when a rollout has halted', async () => {
    await succeeds('put', '/limit', 'huge');
    await expectAlerts(
      'warning blog on m1: VerifyFailed',
      'warning blog on m2: RolloutHalted',
      'warning nginx on m1: RolloutHalted',
      'warning nginx on m2: RolloutHalted',
    );
    await succeeds('put', '/limit', '2m');
    await expectAlerts();
  });

  test("when a member's certificate is about to expire", async () => {
    await installCertificate(5);
    await expectAlerts('warning --cert-file on m3: TlsCertificateExpires');
    await installCertificate(365);
    await expectAlerts();
  });

  test('when the majority is lost, and a file is edited', async () => {
    const lost = [cluster.member('m2'), cluster.member('m3')];
    const shop = join(hosts.m1.directory, 'shop');
    const before = readFileSync(shop);
    for (const member of lost) await member.kill();
    const ofCluster = [
      ...lost.map(({ name }) => `critical confetd on ${name} does not answer`),
      'critical confetd on m1: NoLeader SourceLost',
    ];
    await expectAlerts(...ofCluster);
    appendFileSync(shop, '# An edit.\n');
    await expectAlerts(...ofCluster, 'warning shop on m1: Modified');
    writeFileSync(shop, before);
    await Promise.all(lost.map((member) => member.restart()));
    await expectAlerts();
  });

  test("when a member's disk is full, and the member then stalls", async () => {
    const filler = join(mounted, 'filler');
    expect(() => {
      for (;;) appendFileSync(filler, Buffer.alloc(2 ** 20));
    }).toThrow('ENOSPC');
    let count = 0;
    const writeUntil = (reason: string) =>
      eventually(
        async () => {
          await cluster.member('m1').call(KVService.put, put(`/large/${count++}`, 'x'.repeat(1_400_000)));
          expect(await exportedProblems(cluster.member('m3').endpoint)).toContain(`critical ${reason}`);
        },
        { timeoutMs: TIMEOUT_MS },
      );
    await writeUntil('MemberDiskFull');
    await expectAlerts('critical confetd on m3: MemberDiskFull');
    await writeUntil('MemberStalled');
    await expectAlerts('critical confetd on m3: MemberStalled');
    rmSync(filler);
    await expectAlerts();
  });
});
