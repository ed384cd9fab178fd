import { closeSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { FleetReports, FleetTurns, nameOfHost, OwnStore, Registrations } from '../../fleet/index.js';
import { messageOf } from '../../lib/index.js';
import type { Log, LogLevel } from '../../lib/io/index.js';
import {
  createLog,
  httpClient,
  logConsoleErrors,
  NodeClock,
  NodeDisk,
  nodeDns,
} from '../../lib/node/index.js';
import { terminal } from '../../render/index.js';
import type { ListenerTls, MetricsListener, MetricsSubjects } from '../../server/index.js';
import {
  openListeners,
  probeAddress,
  RenderApi,
  readHostNames,
  waitForAddresses,
} from '../../server/index.js';
import { formatId } from '../../store/cluster/index.js';
import { memberKeys } from '../adapters/member-keys.js';
import type { Config } from '../flags/config.js';
import { type DaemonFlags, DEFAULT_QUOTA_BYTES } from '../flags/flags.js';
import { daemonTextLog } from '../flags/logs.js';
import { Rendering } from '../rendering/rendering.js';
import { lmdbStates } from '../wiring/lmdb-states.js';
import { announceSource, logsIn, sourceSpec } from '../wiring/source-spec.js';
import { withSrvNodes } from '../wiring/srv.js';
import { browserPolicies, createExposure, wantedAddresses } from './browser-policy.js';
import { clusterIsFull, discoverMember } from './discovery.js';
import { Ending } from './ending.js';
import { abandonedMember, contradictions, replaceUnusedMember } from './existing-member.js';
import { adminGroupOf, warnIfOpenToRoot } from './local-accounts.js';
import { dataDirectory, memberConfig } from './member-config.js';
import { memberFeed } from './member-feed.js';
import { type HostPorts, type MemberHost, startMemberHost } from './member-host.js';
import { commandWithOtherPorts } from './other-ports.js';
import { ownDirectoryWarnings } from './own-directories.js';
import { DaemonProgress, demoHint } from './progress.js';
import { findPeerUrls, type ProxyHost, proxyConfig, startProxyHost, throughProxy } from './proxy-host.js';
import { Supervision } from './supervision.js';
import { isWell, readyStatus, takeNotify, withStateDirectory } from './systemd.js';
import { clientTls, localUrl } from './tls/client-tls.js';

/**
 * Runs until a signal, and returns the exit code. Rejects after a fatal error. Calls `takesSignals` as soon as it
 * handles them itself.
 */
export async function daemon(given: Config, takesSignals: () => void): Promise<number> {
  const config = withStateDirectory(given, process.env);
  const clock = new NodeClock();
  // On a terminal, show the files and any errors; otherwise log everything as JSON lines.
  const person = process.stdout.isTTY === true && process.stderr.isTTY === true;
  // The terminal shows the files; the log would only repeat that.
  const logsToPerson = person && config.flags['log-outputs'].join() === 'default';
  const level = logsToPerson && config.logLevel === 'info' ? 'warn' : config.logLevel;
  const progress = new DaemonProgress(clock, person && config.flags['log-format'] !== 'json');
  const log = progress.log(await logOf(config, level));
  logConsoleErrors(log);
  for (const warning of [...config.warnings, ...ownDirectoryWarnings(config.flags)]) log.warn({}, warning);
  const notify = takeNotify(process.env, clock, log, config.flags['watchdog-interval']);
  const flags = await withSrvNodes(config.flags, log);
  if (!flags['no-render']) announceSource(flags.backend, sourceSpec(flags), log);
  // Determined at the start: after the terminal is closed, isatty() returns false for its descriptors.
  const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
  const ending = new Ending(process, clock, {
    onTerminal: terminals.length > 0,
    log,
    reload: () => {
      rendering?.reload().catch((error) => log.error({}, `SIGHUP: ${messageOf(error)}`));
    },
  });
  takesSignals();
  // Writing to a closed terminal fails. SIGHUP reports that it was closed.
  for (const stream of [process.stdout, process.stderr]) if (stream.isTTY) stream.on('error', () => {});
  const quotaBytes = flags['quota-backend-bytes'] || DEFAULT_QUOTA_BYTES;
  const dataPorts = { ...lmdbStates(new NodeDisk(), quotaBytes), clock, log };
  await replaceUnusedMember(flags, dataPorts);
  const abandoned = await abandonedMember(flags, dataPorts);
  // Evaluated each time, because `member add` or `member update` may resolve one.
  const conflicts = (): string[] =>
    host === undefined || member?.isNew ? abandoned : contradictions(config, host.member.storedCluster());
  const withConflicts = (status: string): string => [...conflicts(), status].join('; ');
  const asProxy = proxyConfig(config);
  const member = flags.backend === 'embedded' && asProxy === undefined ? memberConfig(config) : undefined;
  let host: MemberHost | undefined;
  let proxy: ProxyHost | undefined;
  let rendering: Rendering | undefined;
  let ownStore: OwnStore | undefined;
  let registrations: Registrations | undefined;
  let reports: FleetReports | undefined;
  let turns: FleetTurns | undefined;
  let supervision: Supervision | undefined;
  let renderApi: RenderApi | undefined;
  let metrics: readonly MetricsListener[] = [];
  try {
    const exposure = createExposure(flags, () => host?.member.rules.isEnabled === true);
    const adminGroup = await adminGroupOf(flags, clock);
    const browsers = browserPolicies(flags, await readHostNames());
    const network = {
      clock,
      log,
      exposure,
      adminGroup,
      browsers,
      waiting: progress.discovering,
      dns: nodeDns,
      http: httpClient,
    };
    const addresses = wantedAddresses(config, asProxy !== undefined);
    const stopped = await unlessStopped(ending, (signal) =>
      waitForAddresses(addresses, { clock, log, probe: probeAddress }, signal),
    );
    if (typeof stopped === 'number') return stopped;
    if (asProxy !== undefined) {
      for (const warning of asProxy.warnings) log.warn({}, warning);
      const started = await unlessStopped(ending, (signal) =>
        startProxyHost(flags, asProxy.directory, () => findPeerUrls(flags, network, signal), network),
      );
      if (typeof started === 'number') return started;
      proxy = started;
    } else if (member !== undefined) {
      progress.starting();
      const found = await unlessStopped(ending, (signal) => discoverMember(config, member, network, signal));
      if (typeof found === 'number') return found;
      if (found.kind === 'full') {
        if (flags['discovery-fallback'] === 'exit') throw clusterIsFull(found, flags);
        log.warn({}, 'discovery: the cluster is full: this daemon becomes a proxy (--discovery-fallback)');
        const peerUrls = found.members.flatMap((each) => each.peerUrls);
        proxy = await startProxyHost(flags, member.directory, async () => peerUrls, network);
      } else {
        host = await startMemberHost(found.flags, found.member, network, ending.fail);
      }
    }
    const renderFlags = proxy === undefined ? flags : throughProxy(flags);
    if (!flags['no-render']) {
      supervision =
        config.exec && new Supervision(config.exec, { clock, log, ended: (code) => ending.reach(code) });
      const show = person
        ? terminal({ write: progress.write, color: true, cwd: process.cwd() })
        : () => undefined;
      const local = host && memberKeys(host.member);
      ownStore = new OwnStore({ member: local, source: sourceSpec(renderFlags), clock, log });
      registrations = new Registrations({
        store: ownStore,
        runsService: config.exec !== undefined,
        log,
      });
      const name = nameOfHost(flags.name);
      // A proxy can follow a cluster with users only if it logs in.
      const hasUsers = () => host?.member.rules.isEnabled ?? logsIn(flags);
      const warnOnce = warnIfOpenToRoot(flags, { uid: process.geteuid?.(), hasUsers, log });
      turns = new FleetTurns({ name: () => reports?.name ?? name, store: ownStore, clock, log });
      rendering = new Rendering({
        flags: renderFlags,
        dataDirectory: member?.directory ?? asProxy?.directory,
        feed: host && memberFeed(host.member),
        servesClients: proxy !== undefined,
        clock,
        log,
        logLevel: logsToPerson && level !== 'debug' ? 'silent' : level,
        diffs: person,
        warnings: () => [...conflicts(), ...exposure.warnings()],
        registrations,
        reportedAs: () => reports?.reportedAs ?? '',
        turns,
        onEvent: (event) => {
          show(event);
          warnOnce(event);
          supervision?.take(event);
          reports?.take(event);
          if (event.type !== 'ready') return;
          progress.rendered();
          void notify.ready(withConflicts(readyStatus(event)));
          if (person && flags.demo && host !== undefined) {
            const url = localUrl(flags);
            progress.write(demoHint(url, { argv: process.argv, env: process.env, cwd: process.cwd() }));
          }
        },
      });
      if (flags.report)
        reports = new FleetReports({ name, store: ownStore, member: local, render: rendering, log });
    }
    const server = host ?? proxy;
    // Where this daemon keeps what it needs after a restart.
    const kept = resolve(flags['state-dir'] || dataDirectory(flags));
    const tls = server === undefined ? await clientTls(flags, kept, network) : server.tls;
    // Bind the ports before the first file is written.
    if (host !== undefined) {
      await host.serve(rendering);
      announce(host, config, person ? progress.write : undefined, log);
    } else if (proxy !== undefined) {
      await proxy.serve(rendering);
      const clients = flags['listen-client-urls'].join(', ');
      log.info({ clients }, 'serving clients as a proxy');
      if (person) progress.write(`proxy serves ${clients}\n`);
    } else if (rendering !== undefined) {
      renderApi = await serveRenderState(rendering, config, network, tls);
    }
    for (const warning of [...exposure.warnings(), ...conflicts()]) log.warn({}, warning);
    progress.serving(host?.member, rendering && sourceSpec(renderFlags));
    const subjects = { render: rendering, registry: server?.registry, member: host?.member, clock, log };
    metrics = await openMetrics(flags, subjects, tls);
    notify.watch(() => isWell(rendering));
    void notify.status(withConflicts('started'), conflicts().length > 0);
    if (rendering === undefined) void notify.ready(withConflicts('serving clients'));
    const trouble = await rendering?.start();
    // The member already serves clients. A service manager that waited for the first render would kill it.
    if (trouble !== undefined)
      void notify.ready(withConflicts(`serving clients; the renderer can't start: ${trouble}`));
    return await ending.reached;
  } finally {
    progress.done();
    const told = notify.stopping();
    await end(
      [...metrics, rendering, reports, turns, registrations, ownStore, supervision, renderApi, proxy, host],
      log,
    );
    notify.close();
    await told;
    // Node restores the terminal settings at exit and aborts if that fails because the terminal is gone.
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  }
}

/** Does something that may take long at the start. Returns the exit code if the daemon is stopped meanwhile. */
async function unlessStopped<Result>(
  ending: Ending,
  task: (signal: AbortSignal) => Promise<Result>,
): Promise<number | Result> {
  const stop = new AbortController();
  const done = task(stop.signal);
  try {
    return await Promise.race([done, ending.reached]);
  } finally {
    stop.abort();
    done.catch(() => {});
  }
}

/** Without a member, non-interactive output uses confd's log format, so that existing log parsers keep working. */
async function logOf({ flags }: Config, level: LogLevel): Promise<Log> {
  const outputs = flags['log-outputs'];
  const person = process.stderr.isTTY === true && outputs.join() === 'default';
  const format = flags['log-format'] || (flags.backend === 'embedded' || person ? 'json' : 'text');
  if (format === 'text') return daemonTextLog(level, outputs);
  return createLog(level, person && flags['log-format'] === '' ? 'terminal' : outputs);
}

/** Opens the listeners for --metrics-addr and --listen-metrics-urls. */
async function openMetrics(
  flags: DaemonFlags,
  subjects: Omit<MetricsSubjects, 'logsIn'>,
  tls: (() => Promise<ListenerTls>) | undefined,
): Promise<readonly MetricsListener[]> {
  const address = flags['metrics-addr'];
  const urls = flags['listen-metrics-urls'].filter((url) => url !== '');
  if (address === '' && urls.length === 0) return [];
  const hasAdminGroup = flags['admin-group'] !== '';
  return await openListeners(address, urls, { ...subjects, logsIn: logsIn(flags), hasAdminGroup }, tls);
}

/** Closes the parts in order: a reload that is still running, or the supervised command, may still query the member. */
async function end(parts: readonly ({ close(): Promise<void> } | undefined)[], log: Log): Promise<void> {
  for (const part of parts) {
    await part?.close().catch((error) => log.error({}, `while stopping: ${messageOf(error)}`));
  }
}

/** Without a member: serves the renderer's state for `confetctl render status` and health checks if a URL was given. */
async function serveRenderState(
  rendering: Rendering,
  { flags, listens }: Config,
  { clock, log, exposure, adminGroup, browsers }: HostPorts,
  tls: (() => Promise<ListenerTls>) | undefined,
): Promise<RenderApi | undefined> {
  if (flags['state-dir'] === '') {
    log.info(
      {},
      'without --state-dir, pending reloads and the last valid version of conf.d are lost at a restart',
    );
  }
  if (!listens) return undefined;
  const source = sourceSpec(flags);
  const stores =
    source.type === 'etcdv3'
      ? source.endpoints.map((node) => (node.includes('://') ? node : `http://${node}`))
      : [];
  const api = new RenderApi({
    render: rendering,
    stores,
    browsers: browsers.clients,
    logsIn: logsIn(flags),
    adminGroup,
    clock,
    log,
    tls,
  });
  const instead = commandWithOtherPorts(process.argv.slice(2), flags);
  for (const url of flags['listen-client-urls']) exposure.add('render', url, await api.listen(url, instead));
  return api;
}

function announce(
  { member }: MemberHost,
  { flags }: Config,
  write: ((text: string) => void) | undefined,
  log: Log,
): void {
  const clients = flags['listen-client-urls'].join(', ');
  const { name, memberId, clusterId } = member.identity;
  const fields = {
    name,
    member: formatId(memberId),
    cluster: formatId(clusterId),
    clients,
    peers: flags['listen-peer-urls'].join(', '),
    data: dataDirectory(flags),
  };
  log.info(fields, 'serving clients');
  const data = relative(process.cwd(), fields.data);
  write?.(`member ${name} serves ${clients}, data in ${data.startsWith('..') ? fields.data : data}\n`);
}
