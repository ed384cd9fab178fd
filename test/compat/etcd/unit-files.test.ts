import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { claimPort, confetctl, Daemon, eventually, scratch, spawnConfetd } from '../../support/daemon.js';
import { startEtcd } from '../../support/etcd.js';
import { peer } from '../../support/peers.js';
import { Certificates } from '../../unit/server/certificates.js';

/** How others start etcd. DIR, CLIENT, PEER and METRICS stand for a directory and ports that are free here. */
interface Start {
  /** The lines of a unit, an environment file or a compose file that set variables. */
  readonly env?: string;
  readonly args?: string;
  /** What confetd says about settings that have no effect. */
  readonly warnings?: readonly RegExp[];
}

/** Debian's unit, which adds the lines of /etc/default/etcd. */
const DEBIAN = 'DAEMON_ARGS=\nETCD_NAME=HOST\nETCD_DATA_DIR=DIR/default';

/** Of guides for Patroni: a member of a cluster, here of one. */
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

const STARTS: Readonly<Record<string, Start>> = {
  'Debian’s unit': {
    env: `${DEBIAN}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:CLIENT\nETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:CLIENT
ETCD_LISTEN_PEER_URLS=http://127.0.0.1:PEER\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:PEER`,
  },
  'Debian’s unit as in guides for Patroni': { env: PATRONI },
  'the compose file of Patroni': {
    env: `ETCD_LISTEN_PEER_URLS=http://0.0.0.0:PEER
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:CLIENT
ETCD_INITIAL_CLUSTER=etcd1=http://127.0.0.1:PEER
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_INITIAL_CLUSTER_TOKEN=tutorial
ETCD_UNSUPPORTED_ARCH=arm64`,
    args: `--name etcd1 --initial-advertise-peer-urls http://127.0.0.1:PEER --advertise-client-urls http://127.0.0.1:CLIENT`,
    warnings: [/^0\.0\.0\.0:\d+: open to the network/, /^0\.0\.0\.0:\d+: open to the network/],
  },
  'the unit in etcd’s repository': {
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

describe('etcd’s command lines and environment files', () => {
  let files: Certificates;
  let places: Readonly<Record<string, string>>;
  beforeAll(async () => {
    files = await Certificates.create();
    const ca = await files.authority('ca');
    const server = await files.issue('server', ca, 'IP:127.0.0.1');
    places = { 'CA.crt': ca.certFile, 'SERVER.crt': server.certFile, 'SERVER.key': server.keyFile };
  });
  afterAll(() => files.remove());

  test.each(Object.entries(STARTS))('%s', async (_, { env = '', args = '', warnings = [] }) => {
    const cwd = scratch();
    const [client, peerPort, metrics] = [await claimPort(), await claimPort(), await claimPort()];
    const here = (text: string) =>
      Object.entries({
        ...places,
        DIR: `${cwd}/etcd`,
        CLIENT: String(client),
        PEER: String(peerPort),
        METRICS: String(metrics),
      }).reduce(
        (adapted, [name, place]) =>
          adapted.replaceAll(new RegExp(`(?<![A-Z_])${name}(?![A-Z_])`, 'g'), place),
        text,
      );
    const variables = [...here(env).matchAll(/^(\w+)="?(.*?)"?$/gm)].map(([, name, value]) => [name, value]);
    const words = here(args)
      .split(/\s+/)
      .filter((word) => word !== '');
    const daemon = spawnConfetd([...words, '--no-render'], { cwd, env: Object.fromEntries(variables) });
    const isSecure = args.includes('--cert-file');
    const flags = isSecure
      ? ['--cacert', 'CA.crt', '--cert', 'SERVER.crt', '--key', 'SERVER.key'].map(
          (word) => places[word] ?? word,
        )
      : [];
    const endpoint = `${isSecure ? 'https' : 'http'}://127.0.0.1:${client}`;
    try {
      await eventually(
        async () => {
          const put = await confetctl([...flags, '--endpoints', endpoint, 'put', 'a', 'b']);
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
  'etcd’s data directory is refused with the command that moves its keys',
  async () => {
    const etcd = await startEtcd();
    try {
      const post = async (path: string, body: string) =>
        expect((await fetch(`http://${etcd.endpoint}/v3/${path}`, { method: 'POST', body })).status).toBe(
          200,
        );
      await post('kv/put', '{"key":"YQ==","value":"Yg=="}');
      // Writes everything to the database, as a regular end does.
      await post('maintenance/defragment', '{}');
      await etcd.kill();
      const cwd = scratch();
      const { process: refused } = await Daemon.spawn({ dataDir: etcd.dataDir, args: ['--no-render'] });
      expect((await refused.exited).code).toBe(78);
      const [, command = ''] =
        /stop etcd and create a member .* with `confetctl (.*)`/.exec(refused.output) ?? [];
      const restored = await confetctl(command.replace('NEW-DIRECTORY', 'new').split(' '), { cwd });
      expect(restored, refused.output).toMatchObject({ code: 0 });
      const daemon = await Daemon.start({ dataDir: join(cwd, 'new'), args: ['--no-render'] });
      expect((await daemon.confetctl('get', 'a')).stdout).toBe('a\nb\n');
      await daemon.stop();
    } finally {
      await etcd.stop();
    }
  },
);
