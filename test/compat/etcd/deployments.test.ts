import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { claimPort, Daemon, eventually, runConfetctl, scratch, spawnConfetd } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { EXPOSED_PORT } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { Certificates } from '../../unit/server/certificates.ts';

/** A common way to start etcd. DIR, CLIENT, PEER and METRICS are placeholders for a directory and free ports. */
interface Deployment {
  /** The lines of a unit, an environment file or a compose file that set variables. */
  readonly env?: string;
  readonly args?: string;
  /** The warnings that confetd must log. */
  readonly warnings?: readonly RegExp[];
}

/** Debian's unit, which adds the lines of /etc/default/etcd. */
const DEBIAN = 'DAEMON_ARGS=\nETCD_NAME=HOST\nETCD_DATA_DIR=DIR/default';

/** The environment file from guides for Patroni, reduced to a cluster of one member. */
const PATRONI = `${DEBIAN}
ETCD_NAME="etcd-1"
ETCD_DATA_DIR="DIR"
ETCD_LISTEN_PEER_URLS="http://127.0.0.2:PEER"
ETCD_LISTEN_CLIENT_URLS="http://127.0.0.2:CLIENT,http://127.0.0.1:CLIENT"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://127.0.0.2:PEER"
ETCD_INITIAL_CLUSTER="etcd-1=http://127.0.0.2:PEER"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER_TOKEN="pg-cluster"
ETCD_ADVERTISE_CLIENT_URLS="http://127.0.0.2:CLIENT"
ETCD_ENABLE_V2="true"`;

const KUBEADM = `--name=node --listen-client-urls=https://127.0.0.1:CLIENT --advertise-client-urls=https://127.0.0.1:CLIENT
  --listen-peer-urls=https://127.0.0.1:PEER --initial-advertise-peer-urls=https://127.0.0.1:PEER
  --initial-cluster=node=https://127.0.0.1:PEER --data-dir=DIR --snapshot-count=10000
  --cert-file=SERVER.crt --key-file=SERVER.key --trusted-ca-file=CA.crt --client-cert-auth=true
  --peer-cert-file=SERVER.crt --peer-key-file=SERVER.key --peer-trusted-ca-file=CA.crt --peer-client-cert-auth=true
  --listen-metrics-urls=http://127.0.0.1:METRICS`;

const DEPLOYMENTS: Readonly<Record<string, Deployment>> = {
  "Debian's unit": {
    env: `${DEBIAN}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:CLIENT\nETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:CLIENT
ETCD_LISTEN_PEER_URLS=http://127.0.0.1:PEER\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:PEER`,
  },
  "Debian's unit as in guides for Patroni": { env: PATRONI },
  'the compose file of Patroni': {
    env: `ETCD_LISTEN_PEER_URLS=http://0.0.0.0:PEER
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:CLIENT
ETCD_INITIAL_CLUSTER=etcd1=http://127.0.0.1:PEER
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_INITIAL_CLUSTER_TOKEN=tutorial
ETCD_UNSUPPORTED_ARCH=arm64`,
    args: `--name etcd1 --initial-advertise-peer-urls http://127.0.0.1:PEER --advertise-client-urls http://127.0.0.1:CLIENT`,
    warnings: [
      new RegExp(String.raw`^0\.0\.0\.0:\d+: ${EXPOSED_PORT}`),
      new RegExp(String.raw`^0\.0\.0\.0:\d+: ${EXPOSED_PORT}`),
    ],
  },
  "the unit in etcd's repository": {
    args: `--name my-etcd-1 --data-dir DIR --listen-client-urls http://127.0.0.1:CLIENT
  --advertise-client-urls http://127.0.0.1:CLIENT --listen-peer-urls http://127.0.0.1:PEER
  --initial-advertise-peer-urls http://127.0.0.1:PEER --initial-cluster my-etcd-1=http://127.0.0.1:PEER
  --initial-cluster-token my-etcd-token --initial-cluster-state new`,
  },
  'kubeadm with etcd 3.6': {
    args: `${KUBEADM} --feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s`,
    warnings: [/^--feature-gates=InitialCorruptCheck=true has no effect: a member always compares/],
  },
  'kubeadm with etcd 3.5': {
    args: `${KUBEADM} --experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s`,
    warnings: [/^--experimental-initial-corrupt-check has no effect: a member always compares/],
  },
};

describe("etcd's command lines and environment files", () => {
  let files: Certificates;
  let paths: Readonly<Record<string, string>>;
  beforeAll(async () => {
    files = await Certificates.create();
    const ca = await files.authority('ca');
    const server = await files.issue('server', ca, 'IP:127.0.0.1');
    paths = { 'CA.crt': ca.certFile, 'SERVER.crt': server.certFile, 'SERVER.key': server.keyFile };
  });
  afterAll(() => files.remove());

  test.each(Object.entries(DEPLOYMENTS))('%s', async (_, { env = '', args = '', warnings = [] }) => {
    const cwd = scratch();
    const [client, peerPort, metrics] = [await claimPort(), await claimPort(), await claimPort()];
    const substitute = (text: string) =>
      Object.entries({
        ...paths,
        DIR: `${cwd}/etcd`,
        CLIENT: String(client),
        PEER: String(peerPort),
        METRICS: String(metrics),
      }).reduce(
        (adapted, [name, replacement]) =>
          adapted.replaceAll(new RegExp(`(?<![A-Z_])${name}(?![A-Z_])`, 'g'), replacement),
        text,
      );
    const variables = [...substitute(env).matchAll(/^(\w+)="?(.*?)"?$/gm)].map(([, name, value]) => [
      name,
      value,
    ]);
    const argv = substitute(args)
      .split(/\s+/)
      .filter((arg) => arg !== '');
    const daemon = spawnConfetd([...argv, '--no-render'], { cwd, env: Object.fromEntries(variables) });
    const isSecure = args.includes('--cert-file');
    const flags = isSecure
      ? ['--cacert', 'CA.crt', '--cert', 'SERVER.crt', '--key', 'SERVER.key'].map((arg) => paths[arg] ?? arg)
      : [];
    const endpoint = `${isSecure ? 'https' : 'http'}://127.0.0.1:${client}`;
    try {
      await eventually(
        async () => {
          const put = await runConfetctl([...flags, '--endpoints', endpoint, 'put', 'a', 'b']);
          expect(put).toMatchObject({ code: 0, stdout: 'OK\n' });
        },
        { timeoutMs: 60_000, what: () => daemon.output },
      );
      if (isSecure)
        for (const path of ['livez', 'readyz', 'health?serializable=true'])
          expect((await fetch(`http://127.0.0.1:${metrics}/${path}`)).status, path).toBe(200);
      const logged = daemon.output.matchAll(/"level":"warn",.*"msg":"(.*)"\}/g);
      expect([...logged].map(([, message]) => message)).toEqual(
        warnings.map((pattern) => expect.stringMatching(pattern)),
      );
    } finally {
      await daemon.end('SIGTERM');
    }
  });
});

test.skipIf(peer('etcd') === undefined)(
  "rejects etcd's data directory, and prints the command that migrates its keys",
  async () => {
    const etcd = await startEtcd();
    try {
      const post = async (path: string, body: string) =>
        expect((await fetch(`http://${etcd.endpoint}/v3/${path}`, { method: 'POST', body })).status).toBe(
          200,
        );
      await post('kv/put', '{"key":"YQ==","value":"Yg=="}');
      // Defragmenting flushes everything to the database, as a graceful shutdown does.
      await post('maintenance/defragment', '{}');
      await etcd.kill();
      const cwd = scratch();
      const { process: rejected } = await Daemon.spawn({ dataDir: etcd.dataDir, args: ['--no-render'] });
      expect((await rejected.exited).code).toBe(78);
      const [, command = ''] =
        /stop etcd and create a member .* with `confetctl (.*)`/.exec(rejected.output) ?? [];
      const restored = await runConfetctl(command.replace('NEW-DIRECTORY', 'new').split(' '), { cwd });
      expect(restored, rejected.output).toMatchObject({ code: 0 });
      const daemon = await Daemon.start({ dataDir: join(cwd, 'new'), args: ['--no-render'] });
      expect((await daemon.confetctl('get', 'a')).stdout).toBe('a\nb\n');
      await daemon.stop();
    } finally {
      await etcd.stop();
    }
  },
);
