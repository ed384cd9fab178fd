import {
  isMissingOrReverted,
  isRemovedLeftover,
  LookupPoller,
  type ManagedFile,
  scan,
  usesDns,
} from '../desired/index.ts';
import { isLeftover } from '../model/index.ts';
import { editOf } from '../reconcile/index.ts';
import { currentRange, type DaemonParts } from './parts.ts';

/**
 * How often services are asked whether they run or were reloaded, and files with `on_drift = "report"` whether they were edited. There is
 * no timer without either. The exit of another parent's process causes no event, and neither does an edit on a network mount.
 */
const POLL_INTERVAL_MS = 5_000;
/** How often all files are scanned for edits. Unlike a resync, a scan renders nothing: it costs one `stat` for each file. */
const SCAN_INTERVAL_MS = 60_000;
/** Number of scanned files that are judged in one iteration of the event loop. */
const SCAN_SLICE = 256;
/** How often the names that templates look up are resolved again. There is no timer without such a template. */
const DNS_INTERVAL_MS = 30_000;
/** A resync is early by up to this part of the interval, so that hosts that started together don't resync together. */
const JITTER = 0.1;

type Task = 'scan' | 'dns' | 'poll' | 'outage' | `return ${number}`;

/** Looks for the changes that nothing reports: edits by hand, crashes of services, and new results of lookups. */
export class PeriodicWork {
  readonly #parts: DaemonParts;
  readonly #resyncIntervalMs: number;
  readonly #lookups: LookupPoller;
  readonly #running = new Map<Task, Promise<unknown>>();
  /** The files with an emergency edit, and those that were left behind. They are polled like those with `on_drift = "report"`. */
  readonly #polled = new Set<ManagedFile>();
  #lookupsChangedAt = 0;

  /** A `resyncIntervalMs` of 0 disables resyncs, and the scans between them. */
  constructor(parts: DaemonParts, resyncIntervalMs: number) {
    this.#parts = parts;
    this.#resyncIntervalMs = resyncIntervalMs;
    this.#lookups = new LookupPoller({
      ...parts,
      files: parts.controller.files,
      onOutdated: (files) => this.#onLookupsChanged(files),
    });
  }

  /** The revision of the keys when the result of a lookup last changed. */
  get lookupsChangedAt(): number {
    return this.#lookupsChangedAt;
  }

  get running(): readonly Promise<unknown>[] {
    const looks = [...this.#parts.controller.serviceGroups].flatMap(({ observer }) => [...observer.running]);
    return [...this.#running.values(), ...looks];
  }

  start(): void {
    this.#scheduleResync();
    this.#scheduleScan();
  }

  /** Looks for emergency edits for as long as the source is lost, so that a restart finds them recorded. */
  onSourceLost(): void {
    const { editWindow, mirror, timers } = this.#parts;
    editWindow.onLost(mirror.clone());
    timers.set('outage', POLL_INTERVAL_MS, () => {
      this.onSourceLost();
      this.#runUnlessRunning('outage', () => this.#findEmergencyEdits());
    });
  }

  /** Looks for emergency edits once more. Later edits are repaired. */
  onSourceBack(): void {
    const { editWindow, timers } = this.#parts;
    editWindow.onBack();
    timers.cancel('outage');
    this.#runUnlessRunning(`return ${editWindow.epoch}`, () => this.#findEmergencyEdits());
  }

  onReconciled(files: readonly ManagedFile[]): void {
    for (const file of files) if (isPolled(file)) this.#polled.add(file);
    this.#scheduleDns(files);
    this.schedulePoll();
  }

  /** Has every file rendered, and compared with its destination. */
  resync(): void {
    const { controller } = this.#parts;
    const files = [...controller.files];
    controller.markDirty(files, { trigger: 'resync' }, files);
  }

  repeatLookups(): Promise<void> {
    return this.#lookups.pollAll();
  }

  /** Starts the timer if one of these files looks up a name, unless resyncs repeat the lookups often enough. */
  #scheduleDns(files: readonly ManagedFile[]): void {
    const { controller, timers } = this.#parts;
    if (this.#resyncIntervalMs > 0 && this.#resyncIntervalMs <= DNS_INTERVAL_MS) return;
    if (timers.isSet('dns') || !files.some(usesDns)) return;
    timers.set('dns', DNS_INTERVAL_MS, () => {
      this.#scheduleDns([...controller.files]);
      this.#runUnlessRunning('dns', () => this.#lookups.pollDns());
    });
  }

  /** Starts the timer if a file or a reload group has to be polled. */
  schedulePoll(): void {
    const { controller, timers } = this.#parts;
    const { files, polledGroups } = controller;
    if (timers.isSet('poll')) return;
    for (const file of this.#polled) if (!files.has(file) || !isPolled(file)) this.#polled.delete(file);
    if (files.reportingDrift.size + this.#polled.size + polledGroups.size === 0) return;
    timers.set('poll', POLL_INTERVAL_MS, () => {
      this.schedulePoll();
      this.#runUnlessRunning('poll', () =>
        Promise.all([this.#pollEdits([...files.reportingDrift, ...this.#polled]), controller.poll()]),
      );
    });
  }

  #scheduleResync(): void {
    const { random, timers } = this.#parts;
    if (this.#resyncIntervalMs === 0) return;
    timers.set('resync', this.#resyncIntervalMs * (1 - random.float() * JITTER), () => {
      this.#scheduleResync();
      this.resync();
    });
  }

  /** Starts the timer, unless resyncs are disabled or compare the files often enough. */
  #scheduleScan(): void {
    const { controller, timers } = this.#parts;
    if (this.#resyncIntervalMs <= SCAN_INTERVAL_MS) return;
    timers.set('scan', SCAN_INTERVAL_MS, () => {
      this.#scheduleScan();
      this.#runUnlessRunning('scan', () =>
        this.#pollEdits([...controller.files].filter(({ isDirty }) => !isDirty)),
      );
    });
  }

  #runUnlessRunning(task: Task, run: () => Promise<unknown>): void {
    if (this.#running.has(task)) return;
    const ended = run().finally(() => this.#running.delete(task));
    this.#running.set(task, ended);
  }

  #onLookupsChanged(files: readonly ManagedFile[]): void {
    const { controller, mirror } = this.#parts;
    this.#lookupsChangedAt = mirror.revision;
    for (const file of files) file.onLookupChanged(mirror.revision);
    controller.markDirty(files, { trigger: 'lookup', range: currentRange(mirror) });
    this.#parts.progress.onPending();
  }

  async #findEmergencyEdits(): Promise<void> {
    const { controller, mirror } = this.#parts;
    // The first reconcile of the other files looks at them anyway.
    const files = [...controller.files].filter(({ emergencyEdit }) => !emergencyEdit.isAtStart);
    const looks = files.map((file) => ({ file, onLooked: file.emergencyEdit.beginLook() }));
    await scan(files, this.#parts);
    const edited: ManagedFile[] = [];
    for (const { file, onLooked } of looks) {
      if (file.emergencyEdit.isKept && !hasKeptEdit(file)) edited.push(file);
      else if (!file.destination.isOverdue) onLooked();
    }
    controller.markDirty(edited, { trigger: 'resync', range: currentRange(mirror) });
  }

  /** Scans files for edits, and reconciles those that call for it. */
  async #pollEdits(files: readonly ManagedFile[]): Promise<void> {
    const { clock, controller, mirror } = this.#parts;
    await scan(files, this.#parts);
    const due: ManagedFile[] = [];
    for (const [index, file] of files.entries()) {
      if (index % SCAN_SLICE === SCAN_SLICE - 1) await clock.yield();
      if (!file.isDirty && this.#onScanned(file)) due.push(file);
    }
    controller.markDirty(due, { trigger: 'resync', range: currentRange(mirror) });
  }

  /** Logs a new edit, and returns whether the file has to be reconciled now. */
  #onScanned(file: ManagedFile): boolean {
    const { reporter, controller } = this.#parts;
    const [result, edit] = [file.reason, editOf(file)];
    if (isLeftover(result)) return isRemovedLeftover(file);
    const { destination, emergencyEdit } = file;
    // The reconcile checks each new content, notices an edit that was undone, and repairs one that keeps a service down.
    if (!destination.isOverdue && (hasKeptEdit(file) || emergencyEdit.isKept)) {
      const { failedCheck, health } = controller.scheduleOf(file).condition ?? {};
      const isDown =
        failedCheck !== undefined && (health?.status === 'stopped' || health?.status === 'crashed');
      return file.drift.onScanned(destination.disk?.stat) || isDown;
    }
    // Such a reconcile writes nothing. It logs the edit, and makes the file's result say what is on disk.
    if (file.resource.onDrift === 'report')
      return result === undefined ? edit !== undefined : result.code === 'Modified' && edit === undefined;
    if (file.destination.isOverdue) return false;
    // A file that is paused, blocked or failed has no content that may be written.
    const isRepaired = result === undefined && edit !== undefined && isMissingOrReverted(file);
    reporter.onScanned(file, edit, isRepaired);
    return isRepaired;
  }
}

function isPolled(file: ManagedFile): boolean {
  return hasKeptEdit(file) || isLeftover(file.reason);
}

function hasKeptEdit({ record }: ManagedFile): boolean {
  return record.value.keptEdit !== undefined;
}
