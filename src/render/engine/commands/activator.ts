import { type Clock, sleep } from '../../../lib/io/index.js';
import { commandText, commandTitle, type RunCommand, substituteDest } from '../../../lib/subprocess/index.js';
import type { Resource } from '../../confdir/index.js';
import {
  commandService,
  type FileChange,
  type Preparation,
  type Service,
  type ServiceChange,
  type ServiceResult,
  type ServiceSpec,
  type Services,
} from '../../service/index.js';
import { type Listener, whileRunning } from '../controller/listener.js';
import type { RecordUpdate } from '../core/record.js';
import type { Reload } from '../core/reload.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import { lastLines, redactOutput } from './output.js';
import { findWarnings } from './warnings.js';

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
  /** Of the version that confetd has put in place. The digest is undefined if there is none. */
  readonly revision: number;
  readonly sha256: string | undefined;
  /** Whether it is rolled back if this fails. */
  readonly restoreOnFailure: boolean;
}

export interface ActivationRequest<Refusal> extends Pick<ServiceChange, 'requiresProbe'> {
  readonly check?: (() => Promise<Refusal | undefined>) | undefined;
  readonly preparation?: Preparation | undefined;
  readonly reloader: Reloader;
  readonly files: readonly LoadedFile[];
  /** See `ServiceChange`. */
  readonly purpose: 'change' | 'rollback';
  readonly isResumed: boolean;
  readonly onRestart: () => Promise<void>;
}

export interface ActivatorDeps {
  readonly services: Services;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly sensitivity: Sensitivity;
  readonly listener: Pick<Listener, 'activity' | 'onCommandEnded' | 'onReloaded'>;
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

  /** Undefined if nothing reloads these resources of a group. If they have different probes, the first one counts. */
  reloaderOf(resources: readonly Resource[]): Reloader | undefined {
    const { services, run } = this.#deps;
    const specs = resources.flatMap(({ service }) => service ?? []);
    const spec = specs.find(({ probe }) => probe !== undefined) ?? specs[0];
    if (spec !== undefined) return { name: spec.name, spec, service: services(spec) };
    const command = resources.find(({ reloadCmd }) => reloadCmd !== undefined)?.reloadCmd;
    if (command === undefined) return undefined;
    const timeoutMs = max(resources.map(({ reloadTimeoutMs }) => reloadTimeoutMs));
    return { name: commandText(command), spec: undefined, service: commandService(run, command, timeoutMs) };
  }

  async activate<Refusal>(
    request: ActivationRequest<Refusal>,
  ): Promise<{ readonly reload: Reload; readonly verdict: 'passed' | 'unchecked' | Refusal }> {
    let verdict: 'passed' | 'unchecked' | Refusal = request.check ? 'unchecked' : 'passed';
    const check =
      request.check &&
      (async () => {
        verdict = (await request.check?.()) ?? 'passed';
        return verdict === 'passed';
      });
    const { clock, sensitivity, listener, stopping } = this.#deps;
    const { reloader, files, purpose } = request;
    const beganAtMs = clock.monotonicMs();
    const result = await this.#apply(request, check);
    const durationMs = clock.monotonicMs() - beganAtMs;
    if (result.exit?.type === 'killed') await sleep(clock, STOP_FOLLOWS_MS, stopping);
    const resources = files.map(({ file }) => file.resource);
    const hasReloaded = result.steps.some(({ type }) => type === 'reload' || type === 'start');
    const warnings =
      hasReloaded && result.status === 'active' && findWarnings(reloader.service, result.output, 'reload');
    const reload: Reload = {
      reloader: reloader.name,
      isService: reloader.spec !== undefined,
      dests: resources.map(({ dest }) => dest),
      purpose,
      result: { ...result, output: lastLines(redactOutput(result.output, resources, sensitivity)) },
      isRuntimeUpdate: result.status !== 'rejected' && !hasReloaded,
      isInterrupted: this.#isInterrupted(result),
      ...(warnings && { warnings }),
      beganAtMs,
      at: clock.wallMs(),
      durationMs,
    };
    listener.onReloaded(
      files.map(({ file }) => file),
      reload,
    );
    return { reload, verdict };
  }

  /** Asks the service of files that aren't in effect whether they are now. Returns what has changed. */
  async recheck(managed: readonly ManagedFile[]): Promise<readonly RecordUpdate[]> {
    const { sensitivity, stopping } = this.#deps;
    const resources = managed.map(({ resource }) => resource);
    const asked = managed.flatMap(({ dest, record }) => {
      const { restartRequired } = record.value;
      return restartRequired === undefined ? [] : { record, dest, restartRequired };
    });
    const files = asked.map(({ dest, restartRequired }) => ({
      dest,
      role: restartRequired.role,
      restartRequired,
      before: undefined,
      after: undefined,
    }));
    const request = { files, redact: sensitivity.outputRedactor(resources) };
    const remaining = await this.reloaderOf(resources)?.service.recheck?.(request, stopping);
    // A change may have brought newer knowledge meanwhile.
    return asked
      .filter(
        ({ record, dest, restartRequired }) =>
          record.value.restartRequired === restartRequired && remaining?.get(dest) !== restartRequired,
      )
      .map(({ dest }) => ({ dest, type: 'Rechecked', restartRequired: remaining?.get(dest) }));
  }

  #apply(request: ActivationRequest<unknown>, check: ServiceChange['check']): Promise<ServiceResult> {
    const { reloader, files, purpose, isResumed, preparation, onRestart } = request;
    const { sensitivity, stopped } = this.#deps;
    const managed = files.map(({ file }) => file);
    const records = managed.map(({ record }) => record.value);
    const change = {
      files: files.map(
        ({ file, revision: _revision, sha256: _sha256, restoreOnFailure: _restore, ...fileChange }) => ({
          ...fileChange,
          restartRequired: file.record.value.restartRequired,
        }),
      ),
      purpose,
      isResumed,
      requiresProbe: request.requiresProbe,
      check,
      revision: max(files.map(({ revision }) => revision)),
      healthyForMs: max(managed.map(({ resource }) => resource.rollout?.healthyForMs)),
      checkMs: max(records.flatMap(({ check, verify }) => [check?.durationMs, verify?.durationMs])),
      isRestarting: managed.some(({ outdated }) => outdated?.isRestarting),
      recordRestart: onRestart,
      redact: sensitivity.outputRedactor(managed.map(({ resource }) => resource)),
    };
    return whileRunning('reload', managed, this.#deps, () =>
      reloader.service.apply(change, stopped, preparation),
    );
  }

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
