import type { Service } from '../../../../src/services/service.ts';
import type { ServiceChange, ServiceResult } from '../../../../src/services/types.ts';
import { NO_FINDINGS } from '../../../support/configuration-inspector.ts';
import type { ManagedFile } from '../managed-file.ts';
import type { Process } from '../process.ts';
import type { SimulatedService } from '../service.ts';
import type { World } from '../world.ts';
import type { Exemptions } from './exemptions.ts';

/** Longer than confetd needs to notice a crash and to restore the files. */
const ROLLBACK_MS = 10_000;
/** confetd looks at a service at intervals, so it may miss a crash at the very end of its monitoring. */
const MARGIN_MS = 100;

/** What confetd can do to a service. An `unchecked update` is one that the driver has allowed without a check. */
type Action = 'reload' | 'stop' | 'start' | 'update' | 'unchecked update';

/** An activation that hasn't ended. */
interface Application {
  readonly change: ServiceChange;
  readonly named: readonly string[];
  readonly actions: Action[];
  readonly process: Process | undefined;
}

/** Compares what the service layer tells the engine with what it has done to a service. */
export class ServiceCheck {
  readonly #world: World;
  readonly #applications = new Map<SimulatedService, Application>();
  /** The sets of files for which the driver has last said that a reload needs no check before it. */
  readonly #safe = new Set<string>();
  /** The services that confetd has stopped for a restart, and that nobody has started since. */
  readonly #restarting = new Set<SimulatedService>();
  /** The files whose last result has reported another process on their service's port, and when it did. */
  readonly #withSecondInstance = new Map<ManagedFile, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns a service that behaves like the given one, and is checked. */
  watch(service: Service, program: SimulatedService, process: Process): Service {
    const { rates } = this.#world.checks;
    const { process: monitor, configuration } = service;
    const call = <T>(name: string, task: () => Promise<T>): Promise<T> => {
      rates.onOperation();
      return process.call(`${name} ${program.name}`, task);
    };
    return {
      health: () => call('health', () => service.health()),
      prepare: (...args) => call('prepare', () => service.prepare(...args)),
      process: monitor && {
        repeatProbes: (...args) => call('repeatProbes', () => monitor.repeatProbes(...args)),
        loadedAt: (role) => call('loadedAt', async () => monitor.loadedAt?.(role)),
        runsSupervised: async () => false,
        whyNotStopped: (...args) => call('whyNotStopped', () => monitor.whyNotStopped(...args)),
        recheck: (...args) => call('recheck', () => monitor.recheck(...args)),
      },
      configuration: configuration && {
        ...NO_FINDINGS,
        checkContext: (...args) => call('checkContext', () => configuration.checkContext(...args)),
        predict: (...args) => call('predict', () => configuration.predict(...args)),
        findUses: (...args) => call('findUses', () => configuration.findUses(...args)),
        readWarnings: (...args) => configuration.readWarnings(...args),
      },
      activate: (change, context) =>
        call('activate', async () => {
          const end = this.#begin(program, change, context.signal);
          const result = await service.activate(change, context);
          return process.effect(() => end(result));
        }),
    };
  }

  /** Other files are analyzed in between, to find out whether the service includes them. */
  onAnalyzed(dests: readonly string[], isReloadSafe: boolean): void {
    this.#safe[isReloadSafe ? 'add' : 'delete'](dests.toSorted().join());
  }

  /** confetd is about to act on a service. Returns the files that it does so for. */
  onAction(service: SimulatedService, action: Action): readonly string[] {
    const { trace, checks, host, diskFaults, clock } = this.#world;
    const application = this.#applications.get(service);
    if (application === undefined) throw new Error(`a ${action} of ${service.name} without a change`);
    const { named, actions } = application;
    trace.add(service.name, `${action} by confetd`);
    this.#world.count(`${action}s of services`);
    checks.reloads.onReload(service, named, {
      needsCheck:
        action !== 'unchecked update' && !(action === 'reload' && this.#safe.has(named.toSorted().join())),
      isSequel: actions.length > 0,
    });
    actions.push(action);
    // Only a saved record tells the next process.
    if (action !== 'stop') return named;
    if (!host.hasState) this.#world.exempt('without a state directory, earlier runs are unknown');
    else if (diskFaults.mayStall(clock.monotonicMs())) this.#world.exempt('a file operation has failed');
    else this.#restarting.add(service);
    return named;
  }

  onStart(service: SimulatedService): void {
    if (this.#restarting.delete(service)) this.#world.check('a restart is completed', true, '');
  }

  /** Whether it is up to confetd to start the service. */
  isRestarting(service: SimulatedService): boolean {
    return this.#restarting.has(service);
  }

  /** Whether confetd has stopped the service in an activation that is still running. */
  hasStopped(service: SimulatedService): boolean {
    return this.isActivating(service) && this.#applications.get(service)?.actions.includes('stop') === true;
  }

  /** Whether confetd is changing the service, or is still watching it after a change. */
  isActivating(service: SimulatedService): boolean {
    const { process } = this.#applications.get(service) ?? {};
    return process !== undefined && process === this.#world.host.process;
  }

  /** No client may get an earlier version of a file than the one that confetd has last had the service load. */
  checkInstances(service: SimulatedService, file: ManagedFile, exemptions: Exemptions): void {
    const startedAtMs = service.staleInstanceSinceMs(file) ?? Number.POSITIVE_INFINITY;
    this.#world.check('no second instance is overlooked', startedAtMs >= file.activatedAtMs, file.dest, {
      ...exemptions,
      // The second instance has loaded an edit that was made and undone by hand.
      "confetd can't see what is loaded": file.writtenAtMs < startedAtMs && startedAtMs < file.editedAtMs,
    });
  }

  /** Called when confetd has had all the time to recover. */
  onRecovered(): void {
    for (const { name } of this.#restarting)
      this.#world.check('a restart is completed', false, `confetd has left ${name} stopped`);
  }

  /** A service loads files for confetd, and `causes` will make it crash. The returned function is called when it does. */
  onLoaded(service: SimulatedService, causes: readonly ManagedFile[]): (() => void) | undefined {
    const { clock, host, diskFaults } = this.#world;
    const { change, named = [] } = this.#applications.get(service) ?? {};
    const { process } = host;
    if (change?.purpose !== 'change' || change.isResumed === true || process === undefined) return undefined;
    const loadedAtMs = clock.monotonicMs();
    const watchedMs = service.spec.healthyForMs + (change.healthyForMs ?? 0);
    const changed = causes.filter(
      ({ dest, writtenAtMs, editedAtMs }) => named.includes(dest) && writtenAtMs > editedAtMs,
    );
    const check = (isLate: boolean): void => {
      for (const file of changed)
        this.#world.check(
          'a change that crashes a service is rolled back',
          file.writtenAtMs > loadedAtMs,
          file.dest,
          {
            'a crash comes at the end of the monitoring': isLate,
            'confetd was stopped meanwhile': host.daemon?.process !== process,
            'a file operation has failed': diskFaults.mayStall(loadedAtMs),
            'the service has changed meanwhile': service.loadedByHandAtMs >= loadedAtMs,
            'the file was edited meanwhile': file.editedAtMs >= loadedAtMs,
            'an edit of conf.d is taking effect': file.movedAtMs >= loadedAtMs,
          },
        );
    };
    return () => {
      const leftMs = loadedAtMs + watchedMs - clock.monotonicMs();
      if (leftMs > 0) process.clock.schedule(ROLLBACK_MS, () => check(leftMs <= MARGIN_MS));
    };
  }

  /** Whether the file's last result has reported a second instance beside a main process that has been replaced since. */
  hasOutdatedVerdict(file: ManagedFile): boolean {
    const reportedAtMs = this.#withSecondInstance.get(file);
    return (
      reportedAtMs !== undefined && file.service !== undefined && file.service.stateSinceMs > reportedAtMs
    );
  }

  /** A system call of the service layer is about to fail. */
  onShortage(): void {
    const { checks, services } = this.#world;
    for (const file of services.flatMap((service) => service.files())) checks.reloads.onUnreadable(file);
    this.#world.causes.note('shortage');
    checks.files.onFailure();
    checks.rejections.onInput();
  }

  #noteCauses(
    service: SimulatedService,
    named: readonly string[],
    { status, notInEffect }: ServiceResult,
    actions: readonly Action[],
  ): void {
    const world = this.#world;
    const files = [...named.map((dest) => world.file(dest)), ...service.files()];
    if (status === 'rejected') world.causes.note('rejection', files);
    if (notInEffect !== undefined && notInEffect.size > 0) world.causes.note('no effect', files);
    // A reload proves something about all files, and an update only about its own.
    const hasReadAll = actions.some((action) => !action.endsWith('update'));
    for (const file of files) {
      const isNamed = named.includes(file.dest);
      if (status === 'unverified') world.causes.set('no proof', file, true);
      if (status !== 'active' || !(hasReadAll || isNamed)) continue;
      const wasUnproven = world.causes.has('no proof', file, Number.POSITIVE_INFINITY);
      if (wasUnproven || isNamed) world.causes.set('earlier lack of proof', file, !isNamed);
      world.causes.set('no proof', file, false);
    }
  }

  #begin(
    service: SimulatedService,
    change: ServiceChange,
    signal: AbortSignal,
  ): (result: ServiceResult) => ServiceResult {
    const world = this.#world;
    const { trace, checks, clock } = world;
    const { name } = service;
    const beganAtMs = clock.monotonicMs();
    const named = change.files.map(({ dest }) => dest);
    const actions: Action[] = [];
    checks.rates.onAttempt(`reload of ${name}`);
    const end = checks.reloads.begin(service);
    trace.add(name, `apply (${change.purpose}) ${named.join(' ')}`);
    this.#applications.set(service, { change, named, actions, process: world.host.process });
    return (result) => {
      const { status, reason, notified, notInEffect = new Map() } = result;
      this.#applications.delete(service);
      trace.add(name, `${status}: ${reason}`);
      world.count(`${status} activations`);
      if (notInEffect.size > 0) world.count('activations that are not in effect');
      const hasActed = actions.length > 0;
      // Somebody else may have started it with the new files just before confetd would have.
      const hasRead = hasActed || service.stateSinceMs >= beganAtMs;
      const isTrue = {
        active: hasRead,
        // Otherwise the restored files need a reload.
        rejected: notified || !hasActed || (actions.join() === 'reload' && service.hasRejected),
        unverified: hasRead,
        stopped: service.state === 'stopped' || service.stateSinceMs >= beganAtMs,
      }[status];
      const detail = `${name} is ${service.state} after [${actions.join(', ')}], but the result is ${status}`;
      world.check("a service's result is true", isTrue, detail, {
        'confetd was stopped meanwhile': signal.aborted,
      });
      this.#noteCauses(service, named, result, actions);
      if (status !== 'active') checks.files.onFailure();
      const isFinal = status !== 'rejected' && !signal.aborted;
      const reportsHolder = [...notInEffect.values()].some(({ cause }) => cause === 'holder');
      for (const file of isFinal ? service.files(named) : []) {
        file.isUnproven = status !== 'active';
        const cause = notInEffect.get(file.dest)?.cause;
        file.isRestartRequired ||= cause === 'settings' || cause === 'comparison';
        if (status === 'active') file.activatedAtMs = beganAtMs;
        const isNamed = named.includes(file.dest);
        if (isNamed) this.#withSecondInstance.delete(file);
        if (isNamed && cause === 'holder') this.#withSecondInstance.set(file, clock.monotonicMs());
        // A result for other files leaves the earlier verdict in place. The checks of statuses and waits verify that.
        const staysFailed = !isNamed && (file.isRestartRequired || this.#withSecondInstance.has(file));
        // If the result reports the instance, it needn't do so for another file that doesn't match its keys anyway.
        const isOtherChange =
          reportsHolder && !isNamed && file.revisionsOf(file.text, world.keys.revision).length === 0;
        if (status !== 'active' || cause !== undefined) continue;
        this.checkInstances(service, file, {
          'an earlier result or another file reports the second instance': staysFailed || isOtherChange,
        });
      }
      const isUpdate = actions.every((action) => action.endsWith('update'));
      end(status === 'active' && notInEffect.size === 0, isUpdate);
      if (status === 'rejected' && notified && change.purpose === 'change')
        checks.reloads.onRejected(service);
      return result;
    };
  }
}
