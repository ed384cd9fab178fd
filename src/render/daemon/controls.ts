import { ConfetdError, mapConcurrently, messageOf } from '../../lib/index.ts';
import type { RenderPauseResponse } from '../../proto/generated/render.ts';
import { type ManagedFile, refusedContent, scan } from '../desired/index.ts';
import { describeReason, isLeftover, stateOf } from '../model/index.ts';
import { editOf, type ReloadGroup } from '../reconcile/index.ts';
import { currentRange, type DaemonParts } from './parts.ts';

/** Number of records that are written at the same time. */
const CONCURRENCY = 16;

/**
 * The operator's commands for files. Each concerns one destination, or all if `dest` is undefined, and fails with
 * `not_found` for an unknown one. Hooks are paused and resumed like files, by their names.
 */
export class FileControls {
  readonly #parts: DaemonParts;
  readonly #hookId: (name: string) => string | undefined;

  constructor(parts: DaemonParts, hookId: (name: string) => string | undefined = () => undefined) {
    this.#parts = parts;
    this.#hookId = hookId;
  }

  /** Pauses for `forMs` milliseconds; 0 means until it is resumed. Survives restarts. If this fails, nothing is paused. */
  async pause(dest: string | undefined, forMs: number, by = ''): Promise<RenderPauseResponse> {
    const { controller, pauses, directory, options } = this.#parts;
    const files = this.#pausable(dest);
    await pauses.pause(this.#pauseKey(dest), forMs, by);
    this.scheduleEndOfPause();
    controller.markDirty(files, { trigger: 'pause' });
    return { keptIn: (options.stateKind === 'default' && directory.path) || '' };
  }

  /**
   * Ends a pause, and the emergency edit of a file that is named, and catches up. Fails with `not_found` if there is
   * neither, with `failed_precondition` if the pause of everything still covers `dest`, or with `data_dir`.
   */
  async resume(dest: string | undefined): Promise<void> {
    const { pauses, controller } = this.#parts;
    const [file] = this.#pausable(dest);
    const key = this.#pauseKey(dest);
    if (dest !== undefined && pauses.reason(dest)?.all)
      throw new ConfetdError(
        'failed_precondition',
        `${dest} stays paused, because the whole host is: repeat the command without the file or hook`,
      );
    if (
      dest !== undefined &&
      file?.emergencyEdit.isPossible &&
      (await controller.groupOf(file)?.endEdit(file))
    ) {
      this.#tryAgain([file], 'accept');
      await file.record.save();
      if (!pauses.has(dest)) return;
    }
    if (!pauses.has(key))
      throw new ConfetdError('not_found', `${dest === undefined ? 'nothing is' : `${dest} is not`} paused`);
    await pauses.resume(key);
    this.#onResumed();
  }

  /**
   * Accepts the source, even if it is behind the revision that a file was made from, has none of its keys, or has lost all
   * of its leased ones. For one destination, it also accepts a certificate that was refused, replaces an edit by hand,
   * forgets a file that was left behind, and tries the new files again if their rollback can't be written. Returns those
   * destinations, and leaves all others alone.
   * A store that was restored or replaced can only be accepted for all files.
   */
  async accept(dest: string | undefined): Promise<readonly string[]> {
    const { controller, retention, sourceGuard } = this.#parts;
    const isNamed = dest !== undefined;
    const block = sourceGuard.reason;
    if (isNamed && block !== undefined) {
      this.#pausable(dest);
      throw new ConfetdError(
        'failed_precondition',
        `${dest} stays blocked, because the whole host is: ${describeReason(block, dest)}. Check the keys, then run \`confetctl accept --all\``,
      );
    }
    const [named] = isNamed ? this.#filesOf(dest) : [];
    if (named !== undefined && isLeftover(named.reason)) return await this.#forget(named);
    if (named !== undefined) await scan([named], this.#parts);
    const retaining = retention.dests;
    const isGuarded = (file: ManagedFile): boolean =>
      block !== undefined ||
      file.reads.awaitsRevision ||
      file.reason?.code === 'KeysMissing' ||
      retaining.has(file.dest);
    const isAcceptable = (file: ManagedFile): boolean => {
      if (refusedContent(file.reason) !== undefined) return isNamed;
      if (isGuarded(file) || !isNamed) return isGuarded(file);
      const isEdited = [file.reason, editOf(file)].some((reason) => reason?.code === 'Modified');
      return isEdited || controller.groupOf(file)?.isStalledOn(file) === true;
    };
    const files = this.#filesOf(dest).filter(isAcceptable);
    const guarded = files.filter(isGuarded).map((file) => file.dest);
    await mapConcurrently(files, CONCURRENCY, async (file) => {
      const group = controller.groupOf(file);
      if (isNamed && file.emergencyEdit.isPossible) await group?.endEdit(file);
      await group?.accept(file, isNamed);
    });
    retention.accept(isNamed ? new Set(guarded) : retaining);
    const accepted = block && sourceGuard.accept();
    this.#tryAgain(files, 'accept');
    await Promise.all([
      accepted,
      retention.idle(),
      mapConcurrently(files, CONCURRENCY, ({ record }) => record.save()),
    ]).catch((cause: unknown) => {
      const message = `the keys are accepted, but only until confetd restarts: ${messageOf(cause)}`;
      throw new ConfetdError('data_dir', message, { cause });
    });
    return files.map((file) => file.dest);
  }

  /**
   * Tries failed files again now, even if the service has rejected the same contents, or is stopped. A destination that is
   * named is reloaded in any case. A service that has crashed is started. Returns the destinations that are tried.
   */
  retry(dest: string | undefined): readonly string[] {
    const { controller } = this.#parts;
    const needsReload = (file: ManagedFile): boolean => {
      const [{ ofService }, { dueReload }] = [controller.assess(file), controller.scheduleOf(file)];
      return dest !== undefined || (ofService ?? dueReload ?? file.notInEffect) !== undefined;
    };
    const files = this.#filesOf(dest).filter(
      (file) => needsReload(file) || stateOf(file.reason) === 'Failed',
    );
    for (const file of files.filter(needsReload)) controller.groupOf(file)?.requestReload(file);
    this.#tryAgain(files, 'retry');
    return files.map((file) => file.dest);
  }

  /**
   * Has the supervised program checked and reloaded, unless one of its files is paused. The reload begins with the next
   * change of its files, or when the returned function is called, so that both share one reload.
   */
  async signalSupervised(): Promise<() => void> {
    const { controller, pauses } = this.#parts;
    const found = await Promise.all(
      [...controller.serviceGroups].map(async (group) => ((await group.runsSupervised()) ? group : [])),
    );
    const groups = found.flat();
    const hasPause = ({ managedFiles }: ReloadGroup): boolean =>
      [...managedFiles].some(({ dest }) => pauses.reason(dest) !== undefined);
    if (groups.some(hasPause)) return () => {};
    // If the command runs a service, its own reload signal would reach that service a second time.
    const services = groups.filter(({ managedFiles }) => !managedFiles.resources[0]?.service?.isSupervised);
    const signalled = services.length > 0 ? services : groups;
    for (const group of signalled) group.signal();
    return () => {
      for (const { key } of signalled) controller.wake(key);
    };
  }

  /** Sets the timer for the next pause that ends by itself. Must also be called once the saved pauses are loaded. */
  scheduleEndOfPause(): void {
    const { pauses, timers } = this.#parts;
    const delayMs = pauses.nextExpiryMs;
    if (delayMs === undefined) timers.cancel('pauses');
    else
      timers.set('pauses', delayMs, () => (pauses.expire() ? this.#onResumed() : this.scheduleEndOfPause()));
  }

  /** Hands a file over to the operator. A reconcile that ran meanwhile would save its record again. */
  async #forget(file: ManagedFile): Promise<readonly string[]> {
    const { controller, loader, reporter } = this.#parts;
    await controller.groupOf(file)?.exclusively(() => loader.prune(file.dest, () => isLeftover(file.reason)));
    if (controller.files.has(file)) return [];
    // The host's report is renewed only after an event.
    reporter.emit({ type: 'removed', resource: file.resource.name, dest: file.dest });
    return [file.dest];
  }

  #onResumed(): void {
    const { controller, mirror } = this.#parts;
    this.scheduleEndOfPause();
    // A service may have rejected files because of a paused one.
    const files = [...controller.files];
    controller.markDirty(files, { trigger: 'resume', request: 'resume', range: currentRange(mirror) });
    this.#parts.progress.onPending();
  }

  /** Marks files dirty for another attempt. They count as pending, also for waiting callers, until that reconcile has ended. */
  #tryAgain(files: readonly ManagedFile[], trigger: 'accept' | 'retry'): void {
    const { controller, mirror } = this.#parts;
    const isForced = trigger === 'retry';
    controller.markDirty(files, { trigger, request: 'retry', isForced, range: currentRange(mirror) });
    this.#parts.progress.onPending();
  }

  /** The name of a hook can change, so its pause is kept under its ID. */
  #pauseKey(dest: string | undefined): string | undefined {
    return dest === undefined ? undefined : (this.#hookId(dest) ?? dest);
  }

  /** The files that a pause concerns, which are none if it is that of a hook. Fails with `not_found`. */
  #pausable(dest: string | undefined): readonly ManagedFile[] {
    return dest !== undefined && this.#hookId(dest) !== undefined ? [] : this.#filesOf(dest);
  }

  #filesOf(dest: string | undefined): readonly ManagedFile[] {
    const { files } = this.#parts.controller;
    return dest === undefined ? [...files] : [files.find(dest)];
  }
}
