// The only file of this test that knows confetd's internals. It runs a whole daemon and a one-shot in the test's process,
// so that a reason can be planted where it arises. Everything from there to the answer is the real code.
import { MessageChannel } from 'node:worker_threads';
import { vi } from 'vitest';
import { EmbeddedSource, type SourceListener } from '../../../src/backends/index.ts';
import { DaemonProgress } from '../../../src/cli/index.ts';
import { importConfig } from '../../../src/config/index.ts';
import { FleetRequests, RolloutHalts } from '../../../src/fleet/index.ts';
import { silentLog } from '../../../src/lib/io/index.ts';
import { NodeClock } from '../../../src/lib/node/index.ts';
import * as renderAdapters from '../../../src/main/adapters/render-deps.ts';
import * as threads from '../../../src/main/adapters/start-thread.ts';
import * as commandLogs from '../../../src/main/commands/log.ts';
import { onetime } from '../../../src/main/commands/onetime.ts';
import * as commandSources from '../../../src/main/commands/source.ts';
import * as certificates from '../../../src/main/daemon/certificate-problems.ts';
import type { DaemonContext } from '../../../src/main/daemon/context.ts';
import { Lifecycle } from '../../../src/main/daemon/lifecycle.ts';
import { createAccessPolicy } from '../../../src/main/daemon/listeners.ts';
import { chooseMode, startServer } from '../../../src/main/daemon/mode.ts';
import { createRenderer } from '../../../src/main/daemon/renderer.ts';
import { connectToSystemd } from '../../../src/main/daemon/systemd.ts';
import { UnitReporter } from '../../../src/main/daemon/unit-reporter.ts';
import { serveRenderer } from '../../../src/main/threads/renderer/server.ts';
import type { HookReport } from '../../../src/render/hooks/index.ts';
import { HookWorker } from '../../../src/render/hooks/worker.ts';
import { encodeReason } from '../../../src/render/index.ts';
import { REASONS, type Reason, stateOf, type Warning } from '../../../src/render/model/index.ts';
import { Controller } from '../../../src/render/reconcile/controller.ts';
import { DAEMON_REASONS, problemOf } from '../../../src/server/problems/reasons.ts';
import type { Service } from '../../../src/services/index.ts';

export type { Reason, Warning };
export type MemberCode = keyof typeof DAEMON_REASONS;

export const ALL_CODES: readonly string[] = [...Object.keys(REASONS), ...Object.keys(DAEMON_REASONS)];

/** What a case makes confetd find. */
export interface Planted {
  /** The reason of every file. */
  readonly reason?: Reason;
  /** Whether the service may then run with another version than that on disk. */
  readonly isUnloaded?: boolean;
  readonly warning?: Warning;
  readonly hook?: (report: HookReport) => HookReport;
  readonly member?: MemberCode;
  readonly hostWarning?: string;
  readonly isRolloutHalted?: boolean;
}

/** Has the fields of all of the member's problems. */
const MEMBER_FIELDS = {
  name: 'a',
  detail: 'x',
  urls: [],
  claimedBy: 'b',
  usedBytes: 9,
  quotaBytes: 10,
  days: 1,
};

/** Until `vi.restoreAllMocks()`, confetd finds what `planted` returns, and `service` stands for every service. */
export function intercept(planted: () => Planted, service: () => Service): void {
  const assess = Reflect.get(Controller.prototype, 'assess');
  vi.spyOn(Controller.prototype, 'assess').mockImplementation(function (this: Controller, file, question) {
    const found = assess.call(this, file, question);
    const { reason, warning, isUnloaded = false } = planted();
    if (warning !== undefined) return { ...found, warnings: [...found.warnings, warning] };
    return reason === undefined
      ? found
      : { ...found, ofFile: reason, isLoaded: false, mayRunOtherVersion: isUnloaded };
  });
  const report = Reflect.get(HookWorker.prototype, 'report');
  vi.spyOn(HookWorker.prototype, 'report').mockImplementation(function (this: HookWorker) {
    return planted().hook?.(report.call(this)) ?? report.call(this);
  });
  vi.spyOn(certificates, 'watchCertificateProblems').mockResolvedValue(async () => {
    const { member } = planted();
    return member === undefined ? [] : [problemOf(member, MEMBER_FIELDS)];
  });
  vi.spyOn(FleetRequests.prototype, 'warnings', 'get').mockImplementation(() =>
    [planted().hostWarning ?? []].flat(),
  );
  const halt = { code: 'RolloutHalted', rollout: 'web', host: 'b', detail: '' } as const;
  const halts = () => (planted().isRolloutHalted ? [encodeReason(halt, { dest: '' })] : []);
  vi.spyOn(RolloutHalts.prototype, 'list').mockImplementation(halts);
  vi.spyOn(RolloutHalts.prototype, 'confirmed').mockImplementation(async () => halts());
  vi.spyOn(RolloutHalts.prototype, 'forWait').mockImplementation(async () => halts());
  vi.spyOn(renderAdapters, 'hostServices').mockReturnValue(service);
  // Each one-shot would leave listeners on the process.
  vi.spyOn(commandSources, 'abortOnSignals').mockReturnValue(() => {});
  vi.spyOn(commandLogs, 'commandLog').mockResolvedValue(silentLog);
}

export function isPending(reason: Reason): boolean {
  return stateOf(reason) === 'Pending';
}

export interface RunningDaemon {
  loseSource(): void;
  /** The renderer stays down. */
  stopRenderer(): Promise<void>;
  stop(): Promise<void>;
}

/** Takes the steps of `daemon()`, but leaves the process's signals alone. A webhook gets the status 400. */
export async function startDaemon(argv: readonly string[]): Promise<RunningDaemon> {
  const context = await contextOf(argv);
  const { clock, flags, lifecycle } = context;
  const { port1, port2 } = new MessageChannel();
  serveRenderer(port2, {
    ...renderAdapters.renderDeps(clock, silentLog),
    services: renderAdapters.hostServices(clock),
    send: async () => ({ status: 400, headers: {}, text: '' }),
  });
  const thread = Object.assign(port1, { terminate: async () => port1.close() });
  const server = await startServer(
    await chooseMode(context),
    await createAccessPolicy(flags, clock),
    context,
  );
  const renderer = await createRenderer(server, undefined, context);
  await server.member?.ready();
  await renderer.markStart();
  await server.serve(renderer);

  const start = vi.spyOn(threads, 'startThread').mockReturnValue(thread as never);
  const subscribe = vi.spyOn(EmbeddedSource.prototype, 'subscribe');
  subscribe.mockClear();
  const failure = await renderer.start().finally(() => start.mockRestore());
  if (failure !== undefined) throw new Error(failure);
  return {
    loseSource() {
      for (const listener of subscribe.mock.calls.map((call): SourceListener => call[1]))
        listener.disconnected('no answer');
    },
    stopRenderer: () => renderer.shutdown(),
    stop: () => lifecycle.closeAll(),
  };
}

/** Returns the exit code. */
export async function runOneShot(argv: readonly string[]): Promise<number> {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  return await onetime(await configOf(['--onetime', ...argv])).finally(() => write.mockRestore());
}

async function configOf(argv: readonly string[]): Promise<DaemonContext['config']> {
  const config = (await importConfig()).readConfig(argv, {});
  if (config === undefined) throw new Error(`no configuration: ${argv.join(' ')}`);
  return config;
}

async function contextOf(argv: readonly string[]): Promise<DaemonContext> {
  const config = await configOf(argv);
  const [clock, log] = [new NodeClock(), silentLog];
  const systemd = connectToSystemd({}, clock, log, 0);
  return {
    config,
    flags: config.flags,
    clock,
    log,
    rendererLogLevel: 'silent',
    isInteractive: false,
    terminalFds: [],
    progress: new DaemonProgress(clock, false),
    systemd,
    unit: new UnitReporter({ notify: systemd, clock, log }),
    lifecycle: new Lifecycle({ on() {}, exit() {} }, clock, { onTerminal: false, log }),
  };
}
