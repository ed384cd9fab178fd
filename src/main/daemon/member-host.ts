import { resolve } from 'node:path';
import { Registry } from 'prom-client';
import type { ConfetdError } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import { lockDirectory, NodeDisk, NodeRandom } from '../../lib/node/index.js';
import type { AdminGroup, ListenerTls, RenderControl } from '../../server/index.js';
import {
  apiVersions,
  ClientApi,
  type Exposure,
  GrpcNetwork,
  type MemberMeters,
  PeerApi,
  peerListenerOf,
  readPage,
  registerCertificateMetrics,
  registerMetrics,
  registerPeerTraffic,
  registerRenderMetrics,
  registerSnapshotMetrics,
} from '../../server/index.js';
import { Passwords } from '../../store/auth/index.js';
import type { Member } from '../../store/index.js';
import { prepareDirectory, setRootPassword, startMember } from '../../store/index.js';
import { ScheduledSnapshots, type ScheduledSnapshotsPorts, Snapshots } from '../../store/snapshot/index.js';
import { readRootPassword, tokensOf } from '../flags/auth-flags.js';
import type { DaemonFlags } from '../flags/flags.js';
import { BcryptWorker } from '../passwords/bcrypt-worker.js';
import { exportInWorker } from '../snapshots/export.js';
import { lmdbStates } from '../wiring/lmdb-states.js';
import type { BrowserPolicies } from './browser-policy.js';
import type { MemberConfig } from './member-config.js';
import { commandWithOtherPorts } from './other-ports.js';
import { clientTls } from './tls/client-tls.js';
import { peerTls } from './tls/peer-tls.js';

const MiB = 1024 * 1024;

/** What everything that listens on ports needs. */
export interface HostPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly exposure: Exposure;
  readonly adminGroup: AdminGroup | undefined;
  readonly browsers: BrowserPolicies;
}

/** A member that has locked its data directory. */
export interface MemberHost {
  readonly member: Member;
  /** The registry behind /metrics. */
  readonly registry: Registry;
  /** What {@link clientTls} has loaded. */
  readonly tls: (() => Promise<ListenerTls>) | undefined;
  /**
   * Serves clients. Fails with `port_in_use`, whose message ends with a command line that uses other ports, or with
   * `usage`; nothing is served in that case.
   */
  serve(render: RenderControl | undefined): Promise<void>;
  close(): Promise<void>;
}

/**
 * Locks the data directory, serves peers and starts this member. Fails as `startMember` does, or with `port_in_use`.
 * `halted` is called when the member can't continue; the process should exit.
 */
export async function startMemberHost(
  flags: DaemonFlags,
  config: MemberConfig,
  { clock, log, exposure, adminGroup, browsers }: HostPorts,
  halted: (reason: ConfetdError) => void,
): Promise<MemberHost> {
  const disk = new NodeDisk();
  await prepareDirectory(disk, config.directory);
  const lock = await lockDirectory(config.directory);
  const instead = commandWithOtherPorts(process.argv.slice(2), flags);
  const versions = apiVersions(flags['reported-version']);
  const random = new NodeRandom();
  const [tls, tlsForClients, tokens, rootPassword] = await Promise.all([
    peerTls(flags, config.directory, { clock, log }),
    clientTls(flags, config.directory, { clock, log }),
    tokensOf(flags, { clock, random }),
    readRootPassword(flags['root-password-file']),
  ]).catch(async (error) => {
    await lock.release();
    throw error;
  });
  const network = new GrpcNetwork({
    clock,
    log,
    random,
    limits: { snapshotBytesPerSecond: flags['snapshot-send-rate'] * MiB },
    ...(tls === undefined ? {} : { tls: tls.connecting }),
  });
  const peers = new PeerApi({
    service: network.service,
    adminGroup,
    browsers: browsers.peers,
    clock,
    log,
    versions,
    ...(tls === undefined ? {} : { tls: tls.listening }),
  });
  let meters: MemberMeters | undefined;
  const { quotaBytes } = config;
  const start = async (): Promise<Member> => {
    // The peer API listens before the member exists: members query each other during bootstrap.
    for (const url of flags['listen-peer-urls']) exposure.add('peers', url, await peers.listen(url, instead));
    return await startMember(
      {
        ...config,
        walDirectory: flags['wal-dir'] === '' ? undefined : resolve(flags['wal-dir']),
        clusterState: flags['initial-cluster-state'] === 'existing' ? 'existing' : 'new',
        clusterToken: flags['initial-cluster-token'],
        peerUrls: flags['initial-advertise-peer-urls'],
        peerListener: peerListenerOf(
          flags['listen-peer-urls'],
          await tls?.listening(),
          await tlsForClients?.(),
        ),
        clientUrls: flags['advertise-client-urls'],
        reportedVersion: versions.server,
        forceNewCluster: flags['force-new-cluster'],
        strictReconfigCheck: flags['strict-reconfig-check'],
        heartbeatMs: flags['heartbeat-interval'],
        electionMs: flags['election-timeout'],
        maxRequestBytes: flags['max-request-bytes'],
        catchUpEntries: flags['snapshot-count'],
        hashCheckMs: flags['corrupt-check-time'],
      },
      {
        ...lmdbStates(disk, quotaBytes),
        clock,
        random,
        log,
        network,
        logins: {
          tokens,
          passwords: new Passwords({ bcrypt: new BcryptWorker(), cost: flags['bcrypt-cost'], random, clock }),
          acceptsCertificates: flags['client-cert-auth'],
        },
        halted,
        walSynced: (durationMs) => meters?.walFsync(durationMs / 1000),
        stateWritten: (durationMs) => meters?.backendCommit(durationMs / 1000),
      },
    );
  };
  const member = await start().catch(async (error) => {
    await peers.close();
    await lock.release();
    throw error;
  });
  peers.attach(member);
  if (rootPassword !== undefined) void setRootPassword(member, rootPassword, { clock, log });
  const registry = new Registry();
  meters = registerMetrics(registry, member, member, quotaBytes);
  registerPeerTraffic(registry, network.traffic.all);
  registerCertificateMetrics(registry, tlsForClients, tls?.listening);
  const snapshots = new Snapshots({
    disk,
    clock,
    log,
    copyState: () => member.copyState(),
    export: (task, signal) => exportInWorker(task, quotaBytes, signal),
  });
  const scheduled = scheduledSnapshots(flags, member, { disk, clock, log, snapshots });
  if (scheduled !== undefined) registerSnapshotMetrics(registry, scheduled);
  let clients: ClientApi | undefined;
  return {
    member,
    registry,
    tls: tlsForClients,
    async serve(render) {
      if (render !== undefined) registerRenderMetrics(registry, render, clock);
      clients = new ClientApi({
        member,
        snapshots,
        clock,
        log,
        tls: tlsForClients,
        versions,
        registry,
        page: readPage,
        adminGroup,
        electionTimeoutMs: flags['election-timeout'],
        limits: { maxTxnOps: flags['max-txn-ops'], maxRequestBytes: flags['max-request-bytes'] },
        servesV2: flags['enable-v2'],
        servesJson: flags['enable-grpc-gateway'],
        browsers: browsers.clients,
        // In etcd, 0 for either of them disables the pings.
        keepaliveIntervalMs: flags['grpc-keepalive-timeout'] && flags['grpc-keepalive-interval'],
        keepaliveTimeoutMs: flags['grpc-keepalive-timeout'],
        maxConcurrentStreams: flags['max-concurrent-streams'],
        progressIntervalMs: flags['experimental-watch-progress-notify-interval'] || 600_000,
        ...(render && { render }),
      });
      for (const url of flags['listen-client-urls'])
        exposure.add('clients', url, await clients.listen(url, instead));
    },
    async close() {
      // Keep serving clients until another member leads, so that no write has to wait for an election.
      await member.stepDown();
      await clients?.close();
      await scheduled?.close();
      await snapshots.close();
      // First, because a peer's request would read a store that is closed.
      await peers.close();
      await member.stop();
      await lock.release();
    },
  };
}

/** Undefined without --snapshot-dir. */
function scheduledSnapshots(
  flags: DaemonFlags,
  member: Member,
  ports: Omit<ScheduledSnapshotsPorts, 'member'>,
): ScheduledSnapshots | undefined {
  if (flags['snapshot-dir'] === '') return undefined;
  return new ScheduledSnapshots(
    {
      directory: resolve(flags['snapshot-dir']),
      everyMs: flags['snapshot-every'],
      keep: flags['snapshot-keep'],
    },
    { ...ports, member },
  );
}
