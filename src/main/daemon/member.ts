import { access, constants } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import {
  commandWithOtherPorts,
  createTokens,
  type DaemonFlags,
  type MemberConfig,
  readRootPassword,
} from '../../config/index.ts';
import { lockDirectory, NodeDisk } from '../../lib/fs/index.ts';
import { ConfetdError, messageOf, storeOrigin, systemCode } from '../../lib/index.ts';
import { NodeRandom } from '../../lib/node/index.ts';
import {
  apiVersions,
  ClientApi,
  GrpcNetwork,
  type MemberMeters,
  PeerApi,
  peerListenerAccess,
  Registry,
  readPage,
  registerCertificateMetrics,
  registerClusterMetrics,
  registerMemberCounts,
  registerMetrics,
  registerPeerTraffic,
  registerProblemMetric,
  registerRenderMetrics,
  registerSnapshotMetrics,
  watchMemberProblems,
} from '../../server/index.ts';
import { Passwords } from '../../store/auth/index.ts';
import { formatId } from '../../store/cluster/index.ts';
import {
  type Member,
  type MemberOptions,
  prepareDirectory,
  setRootPassword,
  startMember,
} from '../../store/index.ts';
import { DamagedStateError } from '../../store/mvcc/index.ts';
import { ScheduledSnapshots, type ScheduledSnapshotsDeps, Snapshots } from '../../store/snapshot/index.ts';
import { memberFeed } from '../adapters/member-feed.ts';
import { memberKeys } from '../adapters/member-keys.ts';
import { sqliteStateDeps, withRowCache } from '../adapters/sqlite-state.ts';
import { BcryptClient } from '../threads/bcrypt/client.ts';
import { exportInThread } from '../threads/snapshot/client.ts';
import { watchCertificateProblems } from './certificate-problems.ts';
import type { DaemonContext } from './context.ts';
import { createPageLink } from './demo.ts';
import { adoptPeerUrls, settingsConflicts } from './existing-member.ts';
import { StartupInterruptedError } from './lifecycle.ts';
import { type AccessPolicy, createExposure, localClientUrl } from './listeners.ts';
import { listenPrivately } from './private-sockets.ts';
import type { DaemonServer } from './server.ts';
import { loadClientTls, loadPeerTls } from './tls.ts';

const MiB = 1024 * 1024;

/**
 * The rate at which snapshots are sent to lagging members. A member shares its link with clients, so this is about half
 * of a gigabit link.
 */
const SNAPSHOT_BYTES_PER_SECOND = 64 * MiB;
const DEFAULT_PROGRESS_INTERVAL_MS = 600_000;

/**
 * Locks the data directory, serves peers, and starts the member. `flags` include the result of discovery. If the member
 * later has a fatal error, the daemon stops with that error.
 * @throws `port_in_use`, and the errors of `lockDirectory` and `startMember`.
 */
export async function startMemberServer(
  flags: DaemonFlags,
  config: MemberConfig,
  policy: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { clock, log, lifecycle } = context;
  const { adminGroup, peerAdminGroup, accounts, browsers } = policy;
  const { directory, quotaBytes } = config;
  const disk = new NodeDisk();
  const random = new NodeRandom();
  await prepareDirectory(disk, directory);
  await rejectReadOnly(directory);
  const lock = await lockDirectory(directory);
  const [peerTls, clientTls, tokens, rootPassword] = await Promise.all([
    loadPeerTls(flags, directory, { clock, log, stopped: lifecycle.stopped }),
    loadClientTls(flags, directory, { clock, log, stopped: lifecycle.stopped }),
    createTokens(flags, { clock, random }),
    readRootPassword(flags['root-password-file']),
  ]).catch(async (error) => {
    await lock.release();
    throw error;
  });
  const suggestion = commandWithOtherPorts(process.argv.slice(2), flags);
  const versions = apiVersions(flags['reported-version']);
  const exposure = createExposure(flags, () => member.authRules.isEnabled);

  const network = new GrpcNetwork({
    clock,
    log,
    random,
    limits: { snapshotBytesPerSecond: SNAPSHOT_BYTES_PER_SECOND },
    ...(peerTls && { tls: peerTls.connecting }),
  });
  const peers = new PeerApi({
    service: network.service,
    adminGroup: peerAdminGroup(),
    browsers: browsers.peers,
    clock,
    log,
    versions,
    ...(peerTls && { tls: peerTls.listening }),
  });
  let meters: MemberMeters | undefined;
  let clients: ClientApi | undefined;
  const start = async (): Promise<Member> => {
    // The peer API listens before the member exists, because members query each other during bootstrap.
    const peerUrls = flags['listen-peer-urls'];
    for (const url of peerUrls) exposure.add('peers', url, await peers.listen(url, suggestion));
    const peerListener = peerListenerAccess(peerUrls, await peerTls?.listening(), await clientTls?.());
    return await startMember(
      { ...config, ...memberOptions(flags), peerListener },
      {
        ...withRowCache(sqliteStateDeps(disk, lifecycle.stopped), clock),
        clock,
        random,
        log,
        network,
        authProviders: {
          tokens,
          passwords: new Passwords({ bcrypt: new BcryptClient(), cost: flags['bcrypt-cost'], random, clock }),
          acceptsCertificates: flags['client-cert-auth'],
        },
        halted: (reason) => {
          // A read of damaged data also throws in its caller, which may be any timer. That must not replace this exit.
          if (reason instanceof DamagedStateError) process.on('uncaughtException', () => {});
          lifecycle.fail(reason);
        },
        drainClients: async () => await clients?.close(),
        walSynced: (durationMs) => meters?.walFsync(durationMs / 1000),
        stateWritten: (durationMs) => meters?.backendCommit(durationMs / 1000),
      },
    );
  };
  const member: Member = await start().catch(async (error) => {
    await peers.close();
    await lock.release();
    // A signal aborts the verification of the database, which is no error.
    throw lifecycle.stopped.aborted ? new StartupInterruptedError(await lifecycle.exitCode) : error;
  });
  peers.attach(member);
  await adoptPeerUrls(context.config, member).catch((error) =>
    log.warn({}, `could not update this member's peer URLs: ${messageOf(error)}`),
  );
  if (rootPassword !== undefined) void setRootPassword(member, rootPassword, { clock, log });

  const registry = new Registry();
  meters = registerMetrics(registry, member, member, quotaBytes);
  registerMemberCounts(registry, member);
  registerClusterMetrics(registry, member, network.transport, versions);
  registerPeerTraffic(registry, network.traffic.all);
  registerCertificateMetrics(registry, clientTls, peerTls?.listening);

  const snapshots = new Snapshots({
    disk,
    clock,
    log,
    copyState: () => member.copyState(),
    export: (task, signal) =>
      exportInThread({ ...task, origin: storeOrigin(member.identity.clusterId, member.term) }, signal),
  });
  const scheduled = scheduleSnapshots(flags, { member, disk, clock, log, snapshots });
  if (scheduled !== undefined) registerSnapshotMetrics(registry, scheduled);
  const ownProblems = watchMemberProblems({
    member,
    clock,
    electionTimeoutMs: flags['election-timeout'],
    backups: scheduled,
    certificates: await watchCertificateProblems(context, clientTls, peerTls?.listening),
  });
  // A new member that waits for its cluster has problems before it has a renderer.
  let poller: ReturnType<typeof registerRenderMetrics> | undefined;
  registerProblemMetric(registry, ownProblems, () => poller);

  const link = flags.demo && !flags['no-render'] ? createPageLink(localClientUrl(flags), random) : undefined;

  return {
    member,
    dataDirectory: directory,
    pageLink: link?.url,
    registry,
    ownProblems,
    feed: memberFeed(member),
    keys: memberKeys(member),
    rendererFlags: context.flags,
    tls: clientTls,
    exposure,
    conflicts: () => (config.isNew ? [] : settingsConflicts(context.config, member.storedCluster())),
    async serve(render) {
      scheduled?.start();
      poller = render && registerRenderMetrics(registry, render, clock);
      clients = new ClientApi({
        ...clientApiOptions(flags),
        member,
        snapshots,
        clock,
        log,
        tls: clientTls,
        versions,
        registry,
        ownProblems,
        page: readPage,
        pageToken: link?.token,
        adminGroup,
        accounts,
        browsers: browsers.clients,
        ...(render && { render }),
      });
      for (const url of flags['listen-client-urls']) {
        const bound = await clients.listen(url, suggestion);
        exposure.add('clients', url, bound);
        await listenPrivately(clients, url, bound, policy, context);
      }
      announceServing(member, directory, context);
      const { serveGrpc } = clients;
      return async () => serveGrpc;
    },
    async close() {
      // Keep serving clients until another member leads, so that no write has to wait for an election.
      await member.stepDown();
      await clients?.close();
      await scheduled?.close();
      await snapshots.close();
      // Before the member stops, because a peer's request would read from a closed store.
      await peers.close();
      await member.stop();
      await lock.release();
    },
  };
}

function memberOptions(flags: DaemonFlags) {
  return {
    walDirectory: flags['wal-dir'] === '' ? undefined : resolve(flags['wal-dir']),
    clusterState: flags['initial-cluster-state'] === 'existing' ? 'existing' : 'new',
    clusterToken: flags['initial-cluster-token'],
    peerUrls: flags['initial-advertise-peer-urls'],
    clientUrls: flags['advertise-client-urls'],
    forceNewCluster: flags['force-new-cluster'],
    strictReconfigCheck: flags['strict-reconfig-check'],
    heartbeatMs: flags['heartbeat-interval'],
    electionMs: flags['election-timeout'],
    maxRequestBytes: flags['max-request-bytes'],
    catchUpEntries: flags['snapshot-count'],
    hashCheckMs: flags['corrupt-check-time'],
  } satisfies Partial<MemberOptions>;
}

function clientApiOptions(flags: DaemonFlags) {
  return {
    electionTimeoutMs: flags['election-timeout'],
    limits: { maxTxnOps: flags['max-txn-ops'], maxRequestBytes: flags['max-request-bytes'] },
    servesV2: flags['enable-v2'],
    servesJson: flags['enable-grpc-gateway'],
    // As in etcd, 0 for either the interval or the timeout disables the pings.
    keepaliveIntervalMs: flags['grpc-keepalive-timeout'] && flags['grpc-keepalive-interval'],
    keepaliveTimeoutMs: flags['grpc-keepalive-timeout'],
    maxConcurrentStreams: flags['max-concurrent-streams'],
    progressIntervalMs: flags['experimental-watch-progress-notify-interval'] || DEFAULT_PROGRESS_INTERVAL_MS,
  } satisfies Partial<ConstructorParameters<typeof ClientApi>[0]>;
}

/** Returns undefined without --snapshot-dir. */
function scheduleSnapshots(flags: DaemonFlags, deps: ScheduledSnapshotsDeps): ScheduledSnapshots | undefined {
  if (flags['snapshot-dir'] === '') return undefined;
  const directory = resolve(flags['snapshot-dir']);
  return new ScheduledSnapshots(
    { directory, everyMs: flags['snapshot-every'], keep: flags['snapshot-keep'] },
    deps,
  );
}

function announceServing(
  member: Member,
  directory: string,
  { flags, log, isInteractive, progress }: DaemonContext,
): void {
  const { name, memberId, clusterId } = member.identity;
  const clients = flags['listen-client-urls'].join(', ');
  const peers = flags['listen-peer-urls'].join(', ');
  log.info(
    { name, member: formatId(memberId), cluster: formatId(clusterId), clients, peers, data: directory },
    'serving clients',
  );
  if (!isInteractive) return;
  const path = relative(process.cwd(), directory);
  progress.print(`member ${name} serves ${clients}, data in ${path.startsWith('..') ? directory : path}\n`);
}

/** In a container with a read-only root, the image may have the directory although no volume is mounted there. */
async function rejectReadOnly(directory: string): Promise<void> {
  await access(directory, constants.W_OK).catch((error: unknown) => {
    if (systemCode(error) !== 'EROFS') return;
    throw new ConfetdError(
      'config',
      `the data directory ${directory} is on a read-only file system: mount a writable volume there, or set --data-dir to another directory`,
    );
  });
}
