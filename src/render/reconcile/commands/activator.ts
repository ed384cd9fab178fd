import { maskCredentials } from '../../../lib/credentials/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import { commandText, commandTitle, type RunCommand, substituteDest } from '../../../lib/subprocess/index.ts';
import {
  type ActivationContext,
  commandService,
  type FileChange,
  mayBeCut,
  redactNotInEffect,
  redactResult,
  type Service,
  type ServiceChange,
  type ServiceResult,
  type ServiceSpec,
  type Services,
} from '../../../services/index.ts';
import type { Resource } from '../../confdir/index.ts';
import type { ManagedFile, Sensitivity } from '../../desired/index.ts';
import type { RecordUpdate, Reload } from '../../model/index.ts';
import { type ReconcileListener, whileRunning } from '../listener.ts';
import { redactOutput } from './output.ts';
import { lastLinesWithError } from './reload-output.ts';
import { findWarnings } from './warnings.ts';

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
export interface LoadedFile extends FileChange {
  readonly file: ManagedFile;
  /** The revision and digest of the version that confetd has put in place. The digest is undefined if there is none. */
  readonly revision: number;
  readonly sha256: string | undefined;
  /** A failed reload rolls the file back. That is so with a `service`, and for a `reload_cmd` if the resource asks for it. */
  readonly restoreOnFailure: boolean;
  /** Whether `after` is undefined only because the file couldn't be read. The reload then proves nothing about the file. */
  readonly isUnreadable?: boolean;
}

/** What has become of the deferred check. `unchecked`: the activation has ended without needing it. */
export type Verdict<Refusal> = 'passed' | 'unchecked' | { readonly refusal: Refusal };

export interface ActivationRequest<Refusal>
  extends Pick<ActivationContext, 'preparation' | 'onRestart' | 'beforeStart'>,
    Pick<ServiceChange, 'probes' | 'requiresProbe' | 'isRollout'> {
  /**
   * Runs the recipe's check on the files in place, if it was left out because of `Preparation.defersCheck`. Resolves with
   * undefined if the files pass, and otherwise with the caller's description of the failure.
   */
  readonly check?: (() => Promise<Refusal | undefined>) | undefined;
  readonly reloader: Reloader;
  readonly files: readonly LoadedFile[];
  /** See `ServiceChange`. */
  readonly purpose: 'change' | 'rollback';
  readonly isResumed: boolean;
}

export interface Activated<Refusal> {
  readonly reload: Reload;
  readonly verdict: Verdict<Refusal>;
  /** Must not be shown. */
  readonly unredactedOutput: string;
}

export interface ActivatorDeps {
  readonly services: Services;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly sensitivity: Sensitivity;
  readonly listener: Pick<ReconcileListener, 'activity' | 'onCommandEnded' | 'onReloaded'>;
  /** Aborted when confetd begins to stop, and when running reloads have to end too. */
  readonly stopping: AbortSignal;
  readonly stopped: AbortSignal;
}

/** Has services load their files. */
export class Activator {
  readonly #deps: ActivatorDeps;

  constructor(deps: ActivatorDeps) {
    this.#deps = deps;
  }

  /** Undefined if nothing reloads these resources of a group. */
  reloaderOf(resources: readonly Resource[]): Reloader | undefined {
    const { services, run } = this.#deps;
    const spec = resources.find(({ service }) => service !== undefined)?.service;
    if (spec !== undefined) return { name: spec.name, spec, service: services(spec) };
    const command = resources.find(({ reloadCmd }) => reloadCmd !== undefined)?.reloadCmd;
    if (command === undefined) return undefined;
    const timeoutMs = max(resources.map(({ reloadTimeoutMs }) => reloadTimeoutMs));
    return { name: commandText(command), spec: undefined, service: commandService(run, command, timeoutMs) };
  }

  async reload<Refusal>(request: ActivationRequest<Refusal>): Promise<Activated<Refusal>> {
    const { clock, sensitivity, listener, stopping } = this.#deps;
    const { reloader, files, purpose } = request;
    const beganAtMs = clock.monotonicMs();
    const resources = files.map(({ file }) => file.resource);
    const redact = sensitivity.quoteRedactor(resources);
    const { result: raw, verdict } = await this.#run(request);
    const unredacted = { ...raw, reason: maskCredentials(raw.reason), output: maskCredentials(raw.output) };
    const result = redactResult(unredacted, redact);
    const durationMs = clock.monotonicMs() - beganAtMs;
    if (result.exit?.type === 'killed') await sleep(clock, STOP_FOLLOWS_MS, stopping);
    const hasReloaded = result.steps.some(({ type }) => type === 'reload' || type === 'start');
    const warnings =
      hasReloaded && result.status === 'active' && findWarnings(reloader.service, result.output, 'reload');
    const analysisWarnings = result.status !== 'rejected' && findWarnings(reloader.service, '', 'analysis');
    const loaded = files.map(({ file, after }) => ({ resource: file.resource, content: after }));
    const reload: Reload = {
      reloader: reloader.name,
      isService: reloader.spec !== undefined,
      dests: resources.map(({ dest }) => dest),
      purpose,
      result: { ...result, output: lastLinesWithError(redactOutput(result.output, loaded, sensitivity)) },
      probeWarning: result.probeWarnings?.values().next().value,
      isRuntimeUpdate: result.status !== 'rejected' && !hasReloaded,
      isInterrupted: this.#isInterrupted(result),
      ...(warnings && { warnings, mayLackWarnings: mayBeCut(unredacted.output) }),
      ...(analysisWarnings && { analysisWarnings }),
      beganAtMs,
      at: clock.wallMs(),
      durationMs,
    };
    listener.onReloaded(
      files.map(({ file }) => file),
      reload,
    );
    return { reload, verdict, unredactedOutput: unredacted.output };
  }

  /** Asks the service of files that aren't in effect whether they are now. Returns what has changed. */
  async recheck(managed: readonly ManagedFile[]): Promise<readonly RecordUpdate[]> {
    const { sensitivity, stopping } = this.#deps;
    const resources = managed.map(({ resource }) => resource);
    const asked = managed.flatMap(({ dest, record }) => {
      const { notInEffect } = record.value;
      return notInEffect === undefined ? [] : { record, dest, notInEffect };
    });
    const files = asked.map(({ dest, notInEffect }) => ({
      dest,
      role: notInEffect.role,
      notInEffect,
      before: undefined,
      after: undefined,
    }));
    const redact = sensitivity.quoteRedactor(resources);
    const answer = await this.reloaderOf(resources)?.service.process?.recheck({ files }, stopping);
    const remaining = answer && redactNotInEffect(answer, redact);
    // A change may have brought newer knowledge meanwhile.
    return asked
      .filter(
        ({ record, dest, notInEffect }) =>
          record.value.notInEffect === notInEffect && remaining?.get(dest) !== notInEffect,
      )
      .map(({ dest }) => ({ dest, type: 'Rechecked', notInEffect: remaining?.get(dest) }));
  }

  /** The result isn't redacted yet. */
  async #run<Refusal>(
    request: ActivationRequest<Refusal>,
  ): Promise<{ readonly result: ServiceResult; readonly verdict: Verdict<Refusal> }> {
    const { reloader, files, purpose, isResumed, preparation, check, onRestart, beforeStart } = request;
    const managed = files.map(({ file }) => file);
    const records = managed.map(({ record }) => record.value);
    // A check that has failed, for example by hanging, says nothing about how long a later change takes to load.
    // Its own rollback still gets the extra time, because the host may be overloaded.
    const checks = records
      .flatMap(({ check, verify }) => [check, verify])
      .filter((result) => result?.ok === true || purpose === 'rollback');
    const change = {
      files: files.map(
        ({
          file,
          revision: _revision,
          sha256: _sha256,
          restoreOnFailure: _restore,
          isUnreadable: _isUnreadable,
          ...fileChange
        }) => ({
          ...fileChange,
          notInEffect: file.record.value.notInEffect,
        }),
      ),
      purpose,
      isResumed,
      probes: request.probes,
      requiresProbe: request.requiresProbe,
      revision: max(files.map(({ revision }) => revision)),
      since: files.reduce(
        (first, { file, revision }) =>
          Math.min(first, file.matchedRevision > 0 ? file.matchedRevision + 1 : revision),
        Number.POSITIVE_INFINITY,
      ),
      keys: [...new Set(managed.flatMap(({ takenKeys }) => takenKeys))],
      healthyForMs: max(managed.map(({ resource }) => resource.rollout?.healthyForMs)),
      isRollout: request.isRollout,
      checkMs: max(checks.map((result) => result?.durationMs)),
      isRestarting: managed.some(({ outdated }) => outdated?.isRestarting),
      isRequested: managed.some(({ outdated }) => outdated?.isRequested),
    };
    let verdict: Verdict<Refusal> = check === undefined ? 'passed' : 'unchecked';
    const passesCheck =
      check &&
      (async () => {
        const refusal = await check();
        verdict = refusal === undefined ? 'passed' : { refusal };
        return refusal === undefined;
      });
    const result = await whileRunning('reload', managed, this.#deps, () =>
      reloader.service.activate(change, {
        preparation,
        passesCheck,
        onRestart,
        beforeStart,
        signal: this.#deps.stopped,
      }),
    );
    return { result, verdict };
  }

  /**
   * Whether confetd's own shutdown has cut the reload short. That says nothing about the files, so they aren't rolled
   * back, and the next process repeats the reload. A `reload_cmd` that has exited by itself has given a real answer.
   */
  #isInterrupted({ status, exit }: ServiceResult): boolean {
    const { stopping, stopped } = this.#deps;
    if (status === 'active' || status === 'stopped') return false;
    return exit === undefined ? stopped.aborted : exit.type !== 'exited' && stopping.aborted;
  }
}

/** The reload of a file in a few words. */
export function titleOf({ name }: Reloader, { service, reloadCmd, dest }: Resource): string {
  return service !== undefined || reloadCmd === undefined
    ? name
    : commandTitle(substituteDest(reloadCmd, dest));
}

/** `Math.max` can't take thousands of arguments. */
function max(values: readonly (number | undefined)[]): number {
  return values.reduce<number>((largest, value) => Math.max(largest, value ?? 0), 0);
}
