import { storeOf } from '../../backends/index.ts';
import { packageVersion } from '../../cli/index.ts';
import { backendNames, clientPortFlags, servesKeys, sourceSpec, storeFlags } from '../../config/index.ts';
import {
  type Controls,
  describeHost,
  FleetHooks,
  FleetReports,
  FleetRequests,
  FleetSlots,
  FleetStore,
  fleetHostName,
  localTurns,
  RolloutHalts,
  StaleLists,
  storedTurns,
} from '../../fleet/index.ts';
import { ConfetdError, messageOf } from '../../lib/index.ts';
import { withTimeout } from '../../lib/io/index.ts';
import { usesColor } from '../../lib/text/index.ts';
import { type RenderEvent, terminal } from '../../render/index.ts';
import { clusterPosition, memberPosition, newestClusterRevision } from '../adapters/store-position.ts';
import { chooseStateDirectory } from '../state-directory/index.ts';
import { RendererClient } from '../threads/renderer/client.ts';
import type { CommandSignals } from './command-signals.ts';
import type { DaemonContext } from './context.ts';
import { demoHint, pageHint } from './demo.ts';
import { installationIdOf } from './installation-id.ts';
import { localClientUrl } from './listeners.ts';
import type { DaemonServer } from './server.ts';
import { createSupervisor } from './supervised-command.ts';
import { readyStatus } from './systemd.ts';

/** How long a reload that is under way may delay the stop of the supervised program. */
const LAST_RELOAD_MS = 1_000;

/**
 * Connects a renderer to the server, the coordination with other hosts, the supervised command, systemd and the
 * terminal, without starting it. The renderer's shutdown is registered last, so it comes first: a reload command that is
 * still running may need all the others.
 */
export async function createRenderer(
  server: DaemonServer,
  signals: CommandSignals | undefined,
  context: DaemonContext,
): Promise<RendererClient> {
  const { config, flags, clock, log, lifecycle, isInteractive, progress, unit } = context;
  const { member } = server;
  const { exec } = config;
  const state = await chooseStateDirectory(server.rendererFlags, process.env, clock, server.dataDirectory);
  const supervised =
    exec && signals && (await createSupervisor(exec, signals, () => renderer.endOfReloads(), context));
  const source = storeOf(sourceSpec(server.rendererFlags));
  const store = lifecycle.add(new FleetStore({ member: server.keys, source, clock, log }));
  lifecycle.add({ close: () => renderer.close() });
  lifecycle.add({
    // By then, the host is listed as stopped, so no wait lasts as long as the services take to end.
    async close() {
      if (!flags.ephemeral || reports === undefined) return;
      await supervised?.stop();
      await reports.leave(() => renderer.whyServicesMayRun());
    },
  });
  const { slots, hooks, reports, requests, staleLists, halts } = createFleetComponents(
    server,
    store,
    {
      status: () => renderer.status(),
      briefStatus: (files) => renderer.briefStatus(files),
      wait: (...args) => renderer.wait(...args),
      pause: (...args) => renderer.pause(...args),
      resume: (dest) => renderer.resume(dest),
      retry: (dest) => renderer.retry(dest),
      accept: (dest) => renderer.accept(dest),
      verdict: (...args) => renderer.verdict(...args),
      servedSubtrees: () => renderer.servedSubtrees(),
      drainState: (query) => renderer.drainState(query),
    },
    context,
  );
  const show = isInteractive
    ? terminal({
        write: progress.print,
        color: usesColor(flags.color, true, process.env),
        cwd: process.cwd(),
      })
    : undefined;
  const ownTurns = localTurns(clock);
  const renderer: RendererClient = new RendererClient({
    flags: server.rendererFlags,
    dataDirectory: server.dataDirectory,
    state,
    installationId:
      source.type === 'embedded' && member ? installationIdOf(member.identity, flags) : undefined,
    feed: server.feed,
    async turns() {
      if ((await renderer.host()).isOnly) return ownTurns;
      const deps = await store.open();
      return deps && storedTurns(deps);
    },
    clusterClient: () => store.client(),
    storePosition: async () => {
      if (source.type === 'etcdv3') return await clusterPosition(store.client(), clock);
      return source.type === 'embedded' && member !== undefined ? memberPosition(member) : undefined;
    },
    newestRevision: async () =>
      source.type === 'etcdv3'
        ? await newestClusterRevision(await store.client())
        : await server.feed?.newest(),
    servesClients: servesKeys(flags),
    clock,
    log,
    logLevel: context.rendererLogLevel,
    diffs: isInteractive,
    warnings: () => [
      ...server.conflicts(),
      ...server.exposure.warnings(),
      ...(reports?.warnings ?? []),
      ...(requests?.warnings ?? []),
    ],
    staleLists: () => staleLists.list(),
    halts,
    reportedAs: () => reports?.reportedAs ?? '',
    host: (readStatus) =>
      describeHost(
        {
          name: reports?.name ?? fleetHostName(flags.name),
          claimId: reports?.claimId ?? '',
          version: packageVersion(),
          reports: flags.report,
          member: server.keys,
          isRenderOnly: !servesKeys(flags),
          storeFlags: servesKeys(flags) ? clientPortFlags(flags) : storeFlags(flags),
        },
        readStatus,
      ),
    slots,
    hooks,
    exec,
    supervised,
    onExit: () => {
      reports?.changed();
      unit.changed();
    },
    onEvent: (event) => {
      show?.(event);
      if (event.type === 'configuration') {
        signals?.declare(event.gracefulStops);
        halts.declare(event.rollouts);
      }
      if (event.type === 'complete' && !lifecycle.stopped.aborted) supervised?.start();
      reports?.changed();
      void requests?.start();
      void staleLists.start();
      unit.changed();
      if (event.type !== 'ready') return;
      if (event.lacksKeys && backendNames(flags) === 'env') lifecycle.fail(missingVariablesError());
      else announceReady(event, server, context);
    },
  });
  lifecycle.onReload(() => {
    renderer.reload().catch((error) => log.error({}, `SIGHUP: ${messageOf(error)}`));
  });
  lifecycle.add({
    // A graceful stop, and that of a host that leaves, doesn't wait for a change that is still being monitored. The renderer
    // sees the program's stop, ends that change, and so passes a rollout's turn on.
    async close() {
      const shutdown = renderer.shutdown();
      await withTimeout(clock, LAST_RELOAD_MS, shutdown).catch(() => {});
      await signals?.passOnStop();
      if (flags.ephemeral) void supervised?.stop();
      await shutdown;
    },
  });
  return renderer;
}

function missingVariablesError(): ConfetdError {
  return new ConfetdError(
    'template',
    "a key is missing, and the environment can't change while confetd runs: set the variable, or give the key a default in the template",
  );
}

/** Creates the components that coordinate with other hosts: rollouts, hooks, reports, requests and list syncs. */
function createFleetComponents(
  server: DaemonServer,
  store: FleetStore,
  render: Pick<
    RendererClient,
    'status' | 'briefStatus' | 'wait' | keyof Controls | 'verdict' | 'drainState' | 'servedSubtrees'
  >,
  { flags, clock, log, lifecycle }: DaemonContext,
) {
  const member = server.keys;
  const name = fleetHostName(flags.name);
  const slots: FleetSlots = lifecycle.add(
    new FleetSlots({ name: () => reports?.name ?? name, store, clock, log }),
  );
  const hooks: FleetHooks = lifecycle.add(
    new FleetHooks({ name: () => reports?.name ?? name, store, clock, log }),
  );
  const reports = flags.report
    ? lifecycle.add(
        new FleetReports({
          name,
          version: packageVersion(),
          ttlMs: flags['report-ttl'],
          store,
          member,
          render,
          ownProblems: server.ownProblems,
          servedSubtrees: flags.ephemeral ? undefined : () => render.servedSubtrees(),
          log,
        }),
      )
    : undefined;
  const requests =
    reports &&
    lifecycle.add(
      new FleetRequests({
        name: () => reports.reportedAs,
        soleName: () => reports.soleName,
        flushReport: (hasProblems) => reports.flush(hasProblems),
        isEphemeral: flags.ephemeral,
        store,
        render,
        log,
      }),
    );
  const staleLists = lifecycle.add(
    new StaleLists({
      store,
      clock,
      storeFlags: storeFlags(server.rendererFlags) ?? [],
      mayBeDenied: !flags.report,
      onChange: () => reports?.changed(),
    }),
  );
  const halts = lifecycle.add(
    new RolloutHalts({
      store,
      clock,
      log,
      name: () => reports?.name ?? name,
      storeFlags: storeFlags(server.rendererFlags) ?? [],
      flush: () => slots.flush(),
      onChange: (rollout) => {
        slots.reconsider(rollout);
        reports?.changed();
      },
    }),
  );
  return { slots, hooks, reports, requests, staleLists, halts };
}

/** Tells systemd and the terminal that every file has been rendered, or has failed, once. */
function announceReady(
  event: RenderEvent & { type: 'ready' },
  server: DaemonServer,
  { flags, isInteractive, progress, unit }: DaemonContext,
): void {
  progress.rendered();
  unit.ready(readyStatus(event));
  const hints = [
    server.pageLink === undefined ? '' : `${isInteractive ? '\n' : ''}${pageHint(server.pageLink)}`,
    flags.demo && server.member !== undefined
      ? demoHint(localClientUrl(flags), {
          argv: process.argv,
          env: process.env,
          cwd: process.cwd(),
          uid: process.geteuid?.(),
        })
      : '',
  ].join('');
  if (hints === '') return;
  if (isInteractive) progress.print(hints);
  // The page's token must stay out of the log.
  else if (!flags['log-outputs'].some((output) => output.endsWith('stdout')))
    process.stdout.on('error', () => {}).write(hints);
}
