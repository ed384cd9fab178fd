import { isDeepStrictEqual } from 'node:util';
import { collecting } from '../../lib/index.ts';
import { type Probe, probeKey, redactQuotes } from '../../services/index.ts';
import type { Resource } from '../confdir/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import type { ProbeWarning, RecordUpdate } from '../model/index.ts';
import type { GroupParts } from './group-parts.ts';
import { ownProbe } from './rules/probe-owners.ts';
import { asInPlace, checkInPlace } from './steps/verify.ts';

/** Repetitions are due with one of the daemon's polls, so that they are at most a minute apart. */
const MAX_INTERVAL_MS = 55_000;
/** Probes that have run for this long have already used up most of the time that one look has. */
const OVERDUE_MS = 500;

type Deps = Pick<
  GroupParts,
  'managedFiles' | 'records' | 'service' | 'checker' | 'sensitivity' | 'disk' | 'clock' | 'stopping'
>;

/**
 * Repeats what has failed about a service although no change was at fault, until it passes: the check of the files in
 * place, and the probes that have left a warning. Nothing reports that somebody has repaired the cause, so the warnings
 * would otherwise outlast it. Neither repetition changes a file or the service, and no method rejects.
 */
export class Rechecks {
  readonly #deps: Deps;
  /** The pause between two repetitions is the time since the last change, so it doubles each time. */
  #changedAtMs: number;
  #dueAtMs = 0;
  /** Whether this process has looked for a check that an earlier one has left failing. */
  #hasReadRecords = false;
  /** When the probes that are being repeated have begun. */
  #probingSinceMs: number | undefined;
  readonly #runProbes = collecting((files: readonly ManagedFile[]) => this.#probe(files));

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#changedAtMs = deps.clock.monotonicMs();
  }

  /** Whether {@link repeatCheck} may have something to do. */
  get hasCheck(): boolean {
    return this.#deps.service.failedCheck !== undefined || !this.#hasReadRecords;
  }

  /** Whether a repetition of the probes seems to hang. Its result still counts. */
  get isProbeOverdue(): boolean {
    const sinceMs = this.#probingSinceMs;
    return sinceMs !== undefined && this.#deps.clock.monotonicMs() - sinceMs >= OVERDUE_MS;
  }

  /** Must be called when a reconcile has tried a new change. */
  onChanged(): void {
    this.#dueAtMs = this.#changedAtMs = this.#deps.clock.monotonicMs();
  }

  /** Returns whether a periodic repetition is due, and if so, schedules the next one. */
  takeTurn(): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs < this.#dueAtMs) return false;
    this.#dueAtMs = nowMs + Math.min(nowMs - this.#changedAtMs, MAX_INTERVAL_MS);
    return true;
  }

  /**
   * Repeats the failed check, unless it has run after `sinceMs`. Returns whether it had failed, and passes now. Must not
   * overlap with a reconcile, whose files would be checked instead.
   */
  async repeatCheck(sinceMs: number): Promise<boolean> {
    const { service, disk, stopping } = this.#deps;
    const failed = service.failedCheck;
    const file = failed === undefined ? this.#failedBeforeStart() : this.#standIn(failed.dest);
    if (file === undefined || (failed !== undefined && failed.atMs > sinceMs)) return false;
    const inPlace = await asInPlace([file], { keys: undefined, all: new Map() }, disk);
    const { failures } = await checkInPlace(inPlace, this.#deps);
    if (failures.size > 0 || failed === undefined || stopping.aborted) return false;
    service.onCheckPassed();
    return true;
  }

  /**
   * Repeats the probes that have left a warning about these files, unless they have run for a change after `sinceMs`, or the
   * service is down. May overlap with a reconcile.
   */
  repeatProbes(files: readonly ManagedFile[], sinceMs: number): Promise<void> {
    return this.#runProbes(
      files.filter(({ probeWarning, written }) => probeWarning && (written?.endedAtMs ?? 0) <= sinceMs),
    );
  }

  async #probe(candidates: readonly ManagedFile[]): Promise<void> {
    const files = candidates.filter(({ probeWarning }) => probeWarning !== undefined);
    const { managedFiles, records, service, sensitivity, stopping } = this.#deps;
    const monitor = service.reloader?.service.process;
    const isDown = service.health?.status === 'stopped' || service.health?.status === 'crashed';
    if (files.length === 0 || monitor === undefined || isDown) return;
    const borrowed = new Map(managedFiles.probes.map((probe) => [probeKey(probe), probe]));
    const asked = files.map((file) => ({ file, warning: file.probeWarning, probe: probeOf(file, borrowed) }));
    const probes = new Map(asked.flatMap(({ probe }) => (probe ? [[probeKey(probe), probe]] : [])));
    this.#probingSinceMs = this.#deps.clock.monotonicMs();
    const warnings = await monitor.repeatProbes([...probes.values()], stopping);
    this.#probingSinceMs = undefined;
    if (stopping.aborted) return;
    const updates = asked.flatMap(({ file, warning: before, probe }): RecordUpdate[] => {
      // A change may have brought a newer result meanwhile, or have a content in place that is yet to be rolled back.
      if (
        file.probeWarning !== before ||
        file.running?.kind === 'reload' ||
        managedFiles.get(file.dest) !== file
      )
        return [];
      const key = probe === undefined ? '' : probeKey(probe);
      const found = warnings.get(key);
      const warning: ProbeWarning | undefined =
        found === undefined
          ? undefined
          : { probe: key, text: redactQuotes(found, sensitivity.quoteRedactor([file.resource])) };
      return warning?.text === before?.text ? [] : [{ dest: file.dest, type: 'Probed', warning }];
    });
    await records.writeAhead(updates);
  }

  /**
   * Once after the start: a file whose last check has failed, although its keys have since been put back. The cause may
   * have been elsewhere, and nothing else would run the check again.
   */
  #failedBeforeStart(): ManagedFile | undefined {
    const files = this.#hasReadRecords ? [] : [...this.#deps.managedFiles];
    this.#hasReadRecords = files.every(({ finished }) => finished !== undefined);
    if (!this.#hasReadRecords) return undefined;
    return files.find(({ record: { value }, reason, finished }) => {
      const hasFailed = value.check?.ok === false || value.verify?.ok === false;
      return hasFailed && reason === undefined && finished !== undefined && Boolean(value.applied?.sha256);
    });
  }

  /** The file at `dest`. A command may fail merely because that doesn't exist, so one with the same command takes its place. */
  #standIn(dest: string): ManagedFile | undefined {
    const { managedFiles } = this.#deps;
    const failed = managedFiles.get(dest);
    const hasSameCommand = ({ resource }: ManagedFile): boolean =>
      failed === undefined ||
      isDeepStrictEqual(verifyCommandsOf(resource), verifyCommandsOf(failed.resource));
    const files = [failed ?? [], ...managedFiles].flat().filter(hasSameCommand);
    return files.find(({ destination }) => destination.disk?.sha256) ?? files[0];
  }
}

function verifyCommandsOf({ verifyCmd, combinedVerifyCmd }: Resource): unknown {
  return [verifyCmd, combinedVerifyCmd];
}

/** The probe that has left the warning about a file. If conf.d no longer has that one, the file's own takes its place. */
function probeOf(
  { resource, record, probeWarning }: ManagedFile,
  others: ReadonlyMap<string, Probe>,
): Probe | undefined {
  return (
    others.get(probeWarning?.probe ?? '') ?? ownProbe({ resource, isRemoved: !record.value.applied?.sha256 })
  );
}
