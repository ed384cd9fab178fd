import { isIPv6 } from 'node:net';
import type { StartInspector } from '../check/inspector.ts';
import type { Driver } from '../drivers/driver.ts';
import type { ListeningSocket, OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import {
  findMainProcess,
  type NotRunning,
  type ProcessLookup,
  pidFileHint,
  type Running,
} from '../process/find.ts';
import { describeHolder, findOldMaster, type SocketHolders } from '../process/holders.ts';
import { SHARE_PROCESSES } from '../process/other-container.ts';
import { isWorker } from '../process/search.ts';
import { isSupervised } from '../process/supervised.ts';
import { findOwningUnit, findUnit } from '../process/systemd.ts';
import { byUnitState, describeStop, inTransition, isInitializing } from '../process/transition.ts';
import { ifAlive, processKey, workersOf } from '../process/tree.ts';
import { conflicts } from '../recipe/addresses.ts';
import type { Health, Master, ServiceSpec } from '../types.ts';
import { CrashLoopDetector } from './crash-loop.ts';

/** What to look for. */
export interface Subject {
  readonly spec: ServiceSpec;
  readonly driver: Driver;
  /** The main process at the last change. */
  readonly lastMain: ProcessInfo | undefined;
  /** Whether to ask systemd even about a process that has settled before, as it may be stopping now. */
  readonly asksSystemd?: boolean;
  /** Whether confetd has only just created the main file, so that no process can have been started with it. */
  readonly isNew?: boolean;
}

/** Follows the main process of one service over time, to know its unit, whether it has settled, and whether it keeps crashing. */
export class ServiceObserver {
  readonly #os: OperatingSystem;
  readonly #inspector: StartInspector;
  readonly #holders: SocketHolders;
  readonly #crashes: CrashLoopDetector;
  /** Identifies the main process if it was last seen neither starting nor stopping. */
  #settled: string | undefined;
  /** The main process, if it was last seen stopping. */
  #stopping: { readonly main: ProcessInfo; readonly isMaster: boolean } | undefined;
  /** The unit that ran the service when it was last seen, if the configuration doesn't name it. */
  #detectedUnit: string | undefined;
  #isInOtherContainer = false;
  #isSupervised = false;
  #lacksMainPid = false;

  constructor(os: OperatingSystem, inspector: StartInspector, holders: SocketHolders) {
    this.#os = os;
    this.#holders = holders;
    this.#inspector = inspector;
    this.#crashes = new CrashLoopDetector(os.clock);
  }

  get isCrashLooping(): boolean {
    return this.#crashes.loop !== undefined;
  }

  /** Whether a main process of the service has ever been found. */
  get wasSeen(): boolean {
    return this.#crashes.current !== undefined;
  }

  /** Whether the service ran in another container than confetd when it was last seen. */
  get isInOtherContainer(): boolean {
    return this.#isInOtherContainer;
  }

  /** Whether the service belonged to the command that confetd supervises when it was last seen. */
  get isSupervised(): boolean {
    return this.#isSupervised;
  }

  /**
   * Whether its unit was active then, but systemd didn't know the main process.
   * Apache with a piped log is such a service. Between changes, its crash passes for a stop.
   */
  get lacksMainPid(): boolean {
    return this.#lacksMainPid;
  }

  /** Fills in the detected unit, or the supervised command, so that `start_cmd` doesn't start the service outside of it. */
  withUnit(spec: ServiceSpec): ServiceSpec {
    if (this.#isSupervised) return { ...spec, unit: undefined, isSupervised: true };
    return this.#detectedUnit === undefined
      ? spec
      : { ...spec, unit: this.#detectedUnit, isUnitAssumed: false };
  }

  /**
   * Finds the main process, and records it if it is new. Unlike `findMainProcess`, it answers `unknown` during a
   * transition, and for a service that seems to be down while something serves its ports.
   */
  async observe(subject: Subject, signal: AbortSignal): Promise<ProcessLookup> {
    for (let looks = 1; ; looks++) {
      const lookup = await this.#lookUp(subject, signal);
      if (lookup.state === 'running') return this.#unlessChanging(subject, lookup, signal);
      if (lookup.state !== 'stopped' && lookup.state !== 'crashed') return lookup;
      const ofUnit = lookup.unit === undefined ? lookup : await byUnitState(lookup, lookup.unit, this.#os);
      const unidentified =
        ofUnit.state === 'unknown' ? undefined : await this.#findUnidentified(subject, lookup);
      // One look can miss a daemon that forks into the background, or see the sockets of a worker that is exiting.
      if (unidentified === undefined || looks === 2) return unidentified ?? ofUnit;
    }
  }

  /** Like {@link observe}, but takes the processes as they are. */
  async find(subject: Subject, signal: AbortSignal): Promise<ProcessLookup> {
    const lookup = await this.#lookUp(subject, signal);
    if (lookup.state === 'running') await this.#record(subject.spec, lookup.main, signal);
    return lookup;
  }

  /** Like {@link observe}, but for a service without a PID file, it saves the query to systemd while the same process runs. */
  async health(subject: Subject, signal: AbortSignal): Promise<Health> {
    const known =
      subject.spec.pidFile === undefined && (await ifAlive(this.#crashes.current, this.#os.processes));
    const lookup = known
      ? await this.#unlessChanging(subject, { state: 'running', main: known, hasPidFile: false }, signal)
      : await this.observe(subject, signal);
    switch (lookup.state) {
      case 'running':
        return this.#runningHealth(subject, lookup.main);
      case 'oneshot':
        return this.#crashLoopHealth() ?? { status: 'running', reason: `${lookup.unit.name} is active` };
      case 'unknown':
        return { status: 'unknown', reason: lookup.reason };
      default:
        return this.#crashLoopHealth() ?? healthWithoutProcess(lookup);
    }
  }

  /** Looks whether a main process has begun a graceful stop, and remembers that: its exit is then no crash. */
  async isStopping(
    { spec, driver }: Pick<Subject, 'spec' | 'driver'>,
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<boolean> {
    const isShown = (await driver.isStopping?.(spec, main, signal)) === true;
    if (!isShown && !this.sawStopping(main)) {
      this.#stopping = undefined;
      return false;
    }
    const hasWorkers = (await workersOf(main, this.#os.processes)).length > 0;
    // A master outlives its last worker by a moment, in which nothing shows the stop.
    if (isShown) this.#stopping = { main, isMaster: hasWorkers };
    else if (hasWorkers || this.#stopping?.isMaster !== true) this.#stopping = undefined;
    return this.sawStopping(main);
  }

  sawStopping(main: ProcessInfo): boolean {
    return this.#stopping !== undefined && processKey(this.#stopping.main) === processKey(main);
  }

  /** Records that the service runs with new files as `main`. Crashes before that no longer count. */
  async recordActivation(spec: ServiceSpec, main: ProcessInfo, signal: AbortSignal): Promise<void> {
    await this.#record(spec, main, signal);
    this.#crashes.reset();
  }

  async #lookUp({ spec, driver, lastMain }: Subject, signal: AbortSignal): Promise<ProcessLookup> {
    const known = this.#crashes.current;
    const lookup = this.#unlessStopped(
      await findMainProcess(this.withUnit(spec), this.#os, lastMain, signal, known),
    );
    if (lookup.state === 'stopped' && lookup.unit?.state !== 'deactivating') this.#crashes.reset();
    if (lookup.state !== 'running' || known === undefined || driver.listenAddresses === undefined)
      return lookup;
    return (await this.#isBeside(lookup.main, known)) ? { ...lookup, main: known } : lookup;
  }

  /** Corrects a crash that only a PID file shows, if that process was seen stopping. HAProxy always leaves the file behind. */
  #unlessStopped(lookup: ProcessLookup): ProcessLookup {
    if (lookup.state !== 'crashed' || lookup.unit !== undefined) return lookup;
    const pid = this.#stopping?.main.pid;
    return pid !== undefined && pid === lookup.exitedPid
      ? { state: 'stopped', reason: `its process ${pid} has stopped`, unit: undefined, exitedPid: pid }
      : lookup;
  }

  /** Whether a process that has written the PID file is a second instance that can't be reloaded, as after `haproxy -D`. */
  async #isBeside(named: ProcessInfo, known: ProcessInfo): Promise<boolean> {
    const { processes } = this.#os;
    if (named.pid === known.pid || named.parent === known.pid || !(await ifAlive(known, processes)))
      return false;
    return (await workersOf(named, processes)).length === 0 && (await workersOf(known, processes)).length > 0;
  }

  /** The process of a crash loop is never in a transition: a change restarts it, however far it has got. */
  async #unlessChanging(
    { spec, driver, asksSystemd }: Subject,
    lookup: Running,
    signal: AbortSignal,
  ): Promise<ProcessLookup> {
    const [os, { main }] = [this.#os, lookup];
    const hasSettled = this.#settled === processKey(main);
    const isStarting = !hasSettled && (await isInitializing(spec, lookup, os));
    const shown = isStarting ? `its process ${main.pid} is starting` : await driver.transition?.(lookup);
    const isStop = shown === undefined && (await this.isStopping({ spec, driver }, main, signal));
    // Such a process isn't recorded, or a daemon that forks at its start would seem to have been replaced.
    if ((shown !== undefined || isStop) && !this.isCrashLooping)
      return inTransition(shown ?? describeStop(main), isStop);
    await this.#record(spec, main, signal);
    if (this.isCrashLooping || (hasSettled && asksSystemd !== true)) return lookup;

    const unit = await findUnit(this.withUnit(spec), os, signal);
    this.#lacksMainPid = unit?.state === 'active' && unit.mainPid === undefined;
    const ofUnit = unit === undefined ? lookup : await byUnitState(lookup, unit, os);
    this.#settled = ofUnit.state === 'running' && unit?.state !== 'unknown' ? processKey(main) : undefined;
    return ofUnit;
  }

  /** Something that serves the ports of a service may be that service, under another name or in a container. */
  async #findUnidentified(
    { spec, driver, isNew }: Subject,
    lookup: NotRunning,
  ): Promise<ProcessLookup | undefined> {
    const os = this.#os;
    if (isNew === true || os.startsCommand === true || lookup.unit?.sockets !== undefined) return undefined;
    const addresses = ((await driver.listenAddresses?.(spec)) ?? []).filter(
      ({ protocol }) => protocol !== 'udp',
    );
    if (addresses.length === 0) return undefined;
    // A start ends the workers that have outlived their main process. A process without a command line is exiting.
    const isOrphan = async ({ pid, group }: ProcessInfo): Promise<boolean> => {
      const title = await os.processes.commandLine(pid);
      return (
        title === '' || (lookup.state === 'crashed' && (group === lookup.exitedPid || isWorker(spec, title)))
      );
    };
    // In a driver's addresses, no host stands for all of IPv4.
    const serves = (listener: ListeningSocket): boolean =>
      addresses.some(
        (one) => conflicts(one, listener) && (listener.isIpv6Only !== true || isIPv6(one.host ?? '')),
      );
    const held = await this.#holders.findHolders(spec, serves);
    for (const listener of held) {
      const isHidden = listener.processes.length === 0;
      if (!isHidden && (await Promise.all(listener.processes.map(isOrphan))).every(Boolean)) continue;
      const advice = isHidden && (await os.processes.isContained()) ? SHARE_PROCESSES : pidFileHint(spec);
      const found = `${await describeHolder(listener, os)} listens on its port ${listener.port}`;
      const reason = `${lookup.reason}, but ${found}: if that is ${spec.name}, ${advice}; if not, free the port`;
      return { state: 'unknown', reason };
    }
    return undefined;
  }

  async #runningHealth({ spec, driver }: Subject, main: ProcessInfo): Promise<Health> {
    const { processes, clock } = this.#os;
    const startOf = async (process: ProcessInfo) => clock.wallMs() - (await processes.ageMs(process));
    const describe = async (master: ProcessInfo): Promise<Master> => ({
      process: processKey(master),
      startedAt: await startOf(master),
    });
    // Old workers exit at any time after a reload, so only the newest one counts.
    const [newest] = driver.proofStrategy(spec).seesWorkers === true ? await workersOf(main, processes) : [];
    const upgrade = driver.listenAddresses && (await findOldMaster(spec, main, this.#os));
    const [returned] = upgrade?.workers ?? [];
    return {
      ...(this.#crashLoopHealth() ?? { status: 'running', reason: `process ${main.pid}` }),
      generation: [main, newest ?? [], returned ?? []].flat().map(processKey).join(),
      main: await describe(main),
      ...(upgrade &&
        returned && {
          oldMaster: { ...(await describe(upgrade.master)), workersStartedAt: await startOf(returned) },
        }),
    };
  }

  #crashLoopHealth(): Health | undefined {
    const reason = this.#crashes.loop;
    return reason === undefined ? undefined : { status: 'crashed', reason };
  }

  async #record(spec: ServiceSpec, main: ProcessInfo, signal: AbortSignal): Promise<void> {
    const os = this.#os;
    const previous = this.#crashes.current;
    if (previous?.pid === main.pid && previous.started === main.started) return;
    await this.#inspector.remember(spec, main);
    if (os.supervised !== undefined) this.#isSupervised = await isSupervised(main, os);
    // A container with systemd is a host of its own. There, units have their own mounts, and so has each start of confetd.
    this.#isInOtherContainer =
      (await os.processes.isContained()) &&
      !(await os.hasSystemd()) &&
      (await os.processes.hasOtherMounts(main.pid));
    if (spec.startCmd !== undefined && (await os.hasSystemd()))
      this.#detectedUnit = await findOwningUnit(main.pid, spec, os, signal).catch(() => this.#detectedUnit);
    const unit = await findUnit(this.withUnit(spec), os, signal);
    const isHandover = (await ifAlive(previous, os.processes)) !== undefined;
    const startedAtMs = os.clock.monotonicMs() - (await os.processes.ageMs(main));
    // A concurrent call may have recorded this process, or a newer one, in the meantime.
    if (this.#crashes.current !== previous || signal.aborted) return;
    // While the unit is down, the process runs outside of it.
    const restarts = unit?.state === 'inactive' || unit?.state === 'failed' ? undefined : unit?.restarts;
    this.#crashes.record({ process: main, startedAtMs, restarts }, isHandover);
    // Other files restart the command too, and confetd exits if that crashes.
    if (this.#isSupervised) this.#crashes.reset();
  }
}

function healthWithoutProcess(lookup: NotRunning): Health {
  const socket =
    lookup.state === 'stopped' ? lookup.unit?.sockets?.find(({ hasFailed }) => !hasFailed) : undefined;
  return socket === undefined
    ? { status: statusWithoutProcess(lookup), reason: lookup.reason, needsOperator: lookup.needsOperator }
    : { status: 'running', reason: `${socket.name} starts it on demand` };
}

function statusWithoutProcess({ state, unit }: NotRunning): Health['status'] {
  // systemd is restarting the unit, whether or not it is enabled.
  if (unit?.state === 'activating') return state;
  // A unit remains `failed` after it is stopped, so only disabling it shows that it is meant to stay down.
  return unit?.disabledAs === undefined ? state : 'stopped';
}
