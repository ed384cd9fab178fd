import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../lib/index.js';
import { type Clock, type Log, sleep } from '../../../lib/io/index.js';
import {
  commandText,
  commandTitle,
  type Exit,
  type RunCommand,
  substituteDest,
} from '../../../lib/subprocess/index.js';
import type { Resource } from '../../confdir/index.js';
import type { FileChange, Service, ServiceResult, ServiceSpec, Services } from '../../service/index.js';
import { commandService } from '../../service/index.js';
import type { Reason } from '../core/reasons.js';
import type { Activation } from '../core/state.js';
import { DUE, type DueReload, type ServiceOutcome, type ServiceRecord } from '../disk/record.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import { describeSkip } from '../status/messages.js';
import type { Reporter } from '../status/reporter.js';
import type { ReloadReport } from '../status/reports.js';
import { lastLines, missingProgram, redactOutput } from './output.js';

/**
 * Time to wait after a reload command was killed: whatever killed it may be about to stop confetd too, as systemd does
 * with all processes of a unit.
 */
const STOP_FOLLOWS_MS = 1_000;

/** What reloads the files of a group: a service with a recipe, or a `reload_cmd`. */
export interface Reloader {
  /** The name of the service, or the command. */
  readonly name: string;
  /** Undefined for a `reload_cmd`. */
  readonly spec: ServiceSpec | undefined;
  readonly service: Service;
}

/** A file that is in place, and that the service has to load. */
export interface Activated extends FileChange {
  readonly file: ManagedFile;
  readonly revision: number;
  /** Whether it is rolled back if this fails. */
  readonly restoreOnFailure: boolean;
}

export interface ActivationRequest {
  readonly reloader: Reloader;
  readonly files: readonly Activated[];
  /** See `ServiceChange`. */
  readonly purpose: 'change' | 'rollback';
  readonly isResumed: boolean;
  /** Whether an earlier activation of these files has failed or was interrupted, possibly in another process. */
  readonly isRepeated: boolean;
}

export interface ActivatorDeps {
  readonly services: Services;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
  readonly sensitivity: Sensitivity;
  readonly reporter: Reporter;
  /** See `RenderOptions`. */
  readonly skipsUnavailable: boolean;
  /** Aborted when confetd begins to stop, and when running reloads have to end too. */
  readonly stopping: AbortSignal;
  readonly stopped: AbortSignal;
}

/** Has services load their files, and keeps the records of those files up to date with the result. */
export class Activator {
  readonly #deps: ActivatorDeps;

  constructor(deps: ActivatorDeps) {
    this.#deps = deps;
  }

  /** Undefined if nothing reloads these resources of a group. If they have different probes, the first one counts. */
  reloaderOf(resources: readonly Resource[]): Reloader | undefined {
    const { services, run } = this.#deps;
    const specs = resources.flatMap(({ service }) => service ?? []);
    const spec = specs.find(({ probe }) => probe !== undefined) ?? specs[0];
    if (spec !== undefined) return { name: spec.name, spec, service: services(spec) };
    const command = resources.find(({ reloadCmd }) => reloadCmd !== undefined)?.reloadCmd;
    if (command === undefined) return undefined;
    const timeoutMs = resources.reduce(
      (longest, { reloadTimeoutMs }) => Math.max(longest, reloadTimeoutMs),
      0,
    );
    return { name: commandText(command), spec: undefined, service: commandService(run, command, timeoutMs) };
  }

  /**
   * The reload of the files is due from now until it succeeds. `activation` is undefined if it was interrupted because
   * confetd is stopping, and `report` if there is nothing to say.
   */
  async activate(
    request: ActivationRequest,
  ): Promise<{ activation: Activation | undefined; report: ReloadReport | undefined }> {
    const { clock, sensitivity, skipsUnavailable, stopping } = this.#deps;
    const { reloader, files, isRepeated } = request;
    const dueBefore = files.map(({ file }) => file.record.value.dueReload);
    for (const { file } of files) file.beginReload();
    // The reload may end confetd, so the repetitions must be counted before it.
    if (isRepeated) await this.#save(files, 'reloading');

    const beganAtMs = clock.monotonicMs();
    const raw = await this.#apply(request);
    const durationMs = clock.monotonicMs() - beganAtMs;
    if (raw.exit?.type === 'killed') await sleep(clock, STOP_FOLLOWS_MS, stopping);
    const resources = files.map(({ file }) => file.resource);
    const result = { ...raw, output: lastLines(redactOutput(raw.output, resources, sensitivity)) };
    const summary = {
      reloader: reloader.name,
      isService: reloader.spec !== undefined,
      dests: resources.map(({ dest }) => dest),
      durationMs,
    };
    if (this.#isInterrupted(result)) {
      const failure = {
        code: 'ReloadInterrupted',
        isRepeated: files.every(({ file }) => file.isReloadExhausted),
      } as const;
      return { activation: undefined, report: { ...summary, result, failure } };
    }

    // Samples have to work on a machine without the service.
    const isSkipped =
      skipsUnavailable && result.status === 'rejected' && (result.exit !== undefined || !result.notified);
    if (isSkipped && result.exit !== undefined) {
      this.#skip(request, result.exit, raw.output, durationMs);
      return { activation: { result: { type: 'accepted' }, beganAtMs }, report: undefined };
    }
    const final: ServiceResult = isSkipped ? { ...result, status: 'stopped' } : result;
    const failure = final.status === 'rejected' ? failureOf(reloader, final) : undefined;
    const hasReloaded =
      failure !== undefined || final.steps.some(({ type }) => type === 'reload' || type === 'start');
    for (const [index, activated] of files.entries()) {
      this.#record(request, activated, final, hasReloaded ? durationMs : undefined);
      activated.file.record.update({
        dueReload: failure && dueAfter(failure, final, activated, dueBefore[index]),
      });
    }
    return {
      activation: { result: verdictOf(reloader, final), beganAtMs: hasReloaded ? beganAtMs : undefined },
      report: { ...summary, result: final, failure },
    };
  }

  /** Asks the service of files that aren't in force whether they are now. Records that, and returns those that are. */
  async review(managed: readonly ManagedFile[]): Promise<readonly ManagedFile[]> {
    const { sensitivity, stopping } = this.#deps;
    const resources = managed.map(({ resource }) => resource);
    const asked = managed.flatMap((file) => {
      const { dest, record } = file;
      const { notInForce } = record.value;
      return notInForce === undefined ? [] : { file, dest, notInForce, role: notInForce.role };
    });
    const files = asked.map(({ dest, role, notInForce }) => ({
      dest,
      role,
      notInForce,
      before: undefined,
      after: undefined,
    }));
    const request = { files, redact: sensitivity.outputRedactor(resources) };
    const remaining = await this.reloaderOf(resources)?.service.review?.(request, stopping);
    // A change may have brought newer knowledge meanwhile.
    const changed = asked.filter(
      ({ file, dest, notInForce }) =>
        file.record.value.notInForce === notInForce && remaining?.get(dest) !== notInForce,
    );
    for (const {
      file: { record },
      dest,
    } of changed) {
      const notInForce = remaining?.get(dest);
      const { service } = record.value;
      record.update({ notInForce, service: notInForce || !service ? service : nowInForce(service) });
    }
    await this.#save(changed, 'going on');
    return changed.map(({ file }) => file).filter((file) => file.notInForce === undefined);
  }

  #apply({ reloader, files, purpose, isResumed }: ActivationRequest): Promise<ServiceResult> {
    const { sensitivity, reporter, stopped } = this.#deps;
    const managed = files.map(({ file }) => file);
    const records = managed.map(({ record }) => record.value);
    const change = {
      files: files.map(({ file, revision: _revision, restoreOnFailure: _restore, ...fileChange }) => ({
        ...fileChange,
        notInForce: file.record.value.notInForce,
      })),
      purpose,
      isResumed,
      revision: max(files.map(({ revision }) => revision)),
      healthyForMs: max(managed.map(({ resource }) => resource.rollout?.healthyForMs)),
      checkMs: max(records.flatMap(({ check, verify }) => [check?.durationMs, verify?.durationMs])),
      isRestarting: records.some(({ dueReload }) => dueReload?.isRestarting),
      // If confetd is killed before the service runs again, its next start completes the restart.
      recordRestart: (): Promise<void> => {
        for (const { record } of managed)
          record.update({ dueReload: { ...(record.value.dueReload ?? DUE), isRestarting: true } });
        return this.#save(files, 'restarting');
      },
      redact: sensitivity.outputRedactor(managed.map(({ resource }) => resource)),
    };
    return reporter.track('reload', managed, () => reloader.service.apply(change, stopped));
  }

  #isInterrupted({ status, exit }: ServiceResult): boolean {
    const { stopping, stopped } = this.#deps;
    if (status === 'active' || status === 'stopped') return false;
    return exit === undefined ? stopped.aborted : exit.type !== 'exited' && stopping.aborted;
  }

  /** `durationMs` is undefined if the service was updated without a reload. */
  #record(
    { reloader, purpose }: ActivationRequest,
    { file, revision }: Activated,
    result: ServiceResult,
    durationMs: number | undefined,
  ): void {
    const { record, resource, history } = file;
    const { status, reason, output, steps, exit } = result;
    const at = this.#deps.clock.wallMs();
    if (reloader.spec !== undefined) {
      if (result.notInForce !== undefined) record.update({ notInForce: result.notInForce.get(file.dest) });
      const notInForce = result.notInForce?.get(file.dest);
      const outcome: ServiceOutcome = {
        status: notInForce ? 'notInForce' : status,
        reason: notInForce?.reason ?? reason,
        output,
        steps,
      };
      const last =
        purpose === 'rollback' && record.value.service?.status === 'rejected'
          ? record.value.service
          : undefined;
      record.update({
        service: last
          ? { ...last, restored: outcome }
          : { ...outcome, name: reloader.name, at, revision, restored: undefined },
      });
    }
    if (durationMs === undefined) return;
    const ok = status !== 'rejected';
    const detail = exit === undefined ? reason : '';
    record.update({
      reload: {
        at,
        ok,
        exit,
        detail,
        skipped: undefined,
        durationMs,
        command: titleOf(reloader, resource),
        revision,
      },
    });
    history.totals[ok ? 'reloads' : 'failedReloads']++;
  }

  /** Skips a failed reload command: the service reads the file when it starts, and the next change tries again. */
  #skip({ reloader, files }: ActivationRequest, exit: Exit, output: string, durationMs: number): void {
    const { clock, reporter } = this.#deps;
    const skipped = { program: missingProgram(exit, output) ?? '' };
    const unreported = files.filter(({ file }) => {
      const last = file.record.value.reload;
      return !isDeepStrictEqual([last?.skipped, last?.exit], [skipped, exit]);
    });
    for (const { file, revision } of files) {
      const command = titleOf(reloader, file.resource);
      const reload = {
        at: clock.wallMs(),
        ok: true,
        exit,
        detail: '',
        skipped,
        durationMs,
        command,
        revision,
      };
      file.record.update({ reload, dueReload: undefined });
    }
    if (unreported.length === 0) return;
    const dests = unreported.map(({ dest }) => dest);
    reporter.emit({ type: 'skipped', kind: 'reload', dests, reason: describeSkip(exit, skipped.program) });
  }

  /** Saves records before a step that has to happen even if that fails. */
  async #save(files: readonly Pick<Activated, 'file' | 'dest'>[], step: string): Promise<void> {
    const warn = (dest: string, error: unknown): void =>
      this.#deps.log.warn({ dest, error: messageOf(error) }, `the state can't be saved: ${step} anyway`);
    await Promise.all(
      files.map(({ file, dest }) => file.record.save().catch((error: unknown) => warn(dest, error))),
    );
  }
}

function nowInForce(service: ServiceRecord): ServiceRecord {
  const update = <Outcome extends ServiceOutcome>(outcome: Outcome): Outcome =>
    outcome.status === 'notInForce'
      ? { ...outcome, status: 'active', reason: 'the file came into force later' }
      : outcome;
  return { ...update(service), restored: service.restored && update(service.restored) };
}

function verdictOf(
  { name: service }: Reloader,
  { status, reason: detail, output, notified, exit }: ServiceResult,
): Activation['result'] {
  if (status !== 'rejected') return { type: 'accepted' };
  if (exit !== undefined)
    return { type: 'failed', reason: { code: 'ReloadFailed', exit, output, rolledBack: false } };
  const fields = { service, detail, output, rolledBack: false };
  return notified
    ? { type: 'rejected', reason: { code: 'ServiceRejected', ...fields } }
    : { type: 'unreachable', reason: { code: 'ServiceUnreachable', ...fields } };
}

/** The reason of files that stay in place although the reload has failed. */
function failureOf({ name: service }: Reloader, { reason: detail, output, exit }: ServiceResult): Reason {
  return exit === undefined
    ? { code: 'ServiceFailed', service, detail, output }
    : { code: 'ReloadFailed', exit, output, rolledBack: false };
}

/** A file that is rolled back needs a reload only if the service may have seen it, and that reload hasn't failed yet. */
function dueAfter(
  failure: Reason,
  { notified }: ServiceResult,
  { restoreOnFailure }: Activated,
  before: DueReload | undefined,
): DueReload | undefined {
  if (!restoreOnFailure) return { ...DUE, failure };
  return notified ? DUE : before;
}

function titleOf({ name }: Reloader, { service, reloadCmd, dest }: Resource): string {
  return service !== undefined || reloadCmd === undefined
    ? name
    : commandTitle(substituteDest(reloadCmd, dest));
}

/** `Math.max` can't take thousands of arguments. */
function max(values: readonly (number | undefined)[]): number {
  return values.reduce<number>((largest, value) => Math.max(largest, value ?? 0), 0);
}
