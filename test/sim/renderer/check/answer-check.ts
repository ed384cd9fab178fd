import { dirname } from 'node:path';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  ResourceStatus,
} from '../../../../src/proto/generated/render.js';
import { type ReasonName, reasonName, stateName } from '../../../../src/proto/render-status.js';
import { SHARED_KEY } from '../content.js';
import type { Daemon } from '../host.js';
import type { ManagedFile } from '../managed-file.js';
import type { World } from '../world.js';

const WAIT_MS = 120_000;
/** The warnings that say that a service may not have the file. */
const NOT_LOADED: readonly ReasonName[] = ['Unverified', 'NotRunning'];

export const codeOf = ({ status }: ResourceStatus): ReasonName => reasonName(status?.reason?.code ?? 0);

export function describeStatus(file: ResourceStatus): string {
  const { reason, warnings = [], retryAt } = file.status ?? {};
  return [
    `${file.dest} is ${stateName(file.status)}`,
    ...(reason === undefined ? [] : [`${codeOf(file)}: ${reason.message}`]),
    ...warnings.map(({ code }) => reasonName(code)),
    ...(retryAt ? ['with a retry'] : []),
  ].join(', ');
}

/** Compares what the renderer says with what is the case. */
export class AnswerCheck {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Asks for the status as the API does, and checks each file that is up to date. */
  async status({ process, renderer }: Daemon): Promise<readonly ResourceStatus[]> {
    const { clock, diskFaults, destinations } = this.#world;
    const askedAtMs = clock.monotonicMs();
    const failures = diskFaults.count;
    const texts = new Map(destinations.map(({ dest, text }) => [dest, text]));
    // The scan for edits skips a file that is being reconciled, and that may end before the answer.
    const earlier = destinations.some(({ isForeign }) => isForeign) ? renderer.status().resources : [];
    const pending = earlier.filter(({ status }) => stateName(status) === 'pending').map(({ dest }) => dest);
    await process.request('status', async () => {
      await renderer.checkDrift();
      await renderer.checkHealth();
    });
    const response = renderer.status();
    const { resources, sourceRevision } = response;
    this.#world.count('statuses');
    for (const status of resources) {
      const file = this.#world.file(status.dest);
      const mayHaveMissedEdit =
        file.text !== texts.get(file.dest) || diskFaults.count > failures || pending.includes(file.dest);
      if (stateName(status.status) !== 'up_to_date' || (file.isForeign && mayHaveMissedEdit)) continue;
      // The file of a deleted item stays if it isn't confetd's own.
      if (file.isForeign && file.revisionsOf(undefined).includes(sourceRevision)) continue;
      // A removed file may have got its item back, and the answer says that it doesn't know all items yet.
      if (file.isItem && file.text === undefined && !response.filesKnown) continue;
      if (!file.isMoving && file.movedAtMs < askedAtMs)
        this.#checkUpToDate(file, status, response, askedAtMs);
    }
    return resources;
  }

  #checkUpToDate(
    file: ManagedFile,
    status: ResourceStatus,
    all: RenderStatusResponse,
    askedAtMs: number,
  ): void {
    const revision = all.sourceRevision;
    const isChanging = (program: string): boolean =>
      all.resources.some(
        (other) =>
          codeOf(other) === 'Applying' && this.#world.file(other.dest).treatment?.program.name === program,
      );
    const { violations } = this.#world;
    const { dest, text, loaded, treatment } = file;
    const appliedRevision = status.status?.appliedRevision ?? 0;
    // Until the keys have been loaded, the source has no revision.
    if (![appliedRevision, revision || appliedRevision].every((one) => file.revisionsOf(text).includes(one)))
      violations.add('an up-to-date file matches the keys', `${dest} is ${text} at revision ${revision}`);
    const hasWarning = status.status?.warnings.some(({ code }) => NOT_LOADED.includes(reasonName(code)));
    if (treatment === undefined || hasWarning === true) return;
    const program = this.#world.program(treatment.program.name);
    const { name, state, stateSinceMs } = program;
    if (stateSinceMs >= askedAtMs) return;
    // During a reload, a service that is down may just be restarting.
    if (state !== 'running' && this.#world.checks.reloads.hasReloadedSince(program, askedAtMs)) return;
    // Between a reload that has failed and that of the rollback, the file that is rolled back is pending.
    if (state !== 'running' && isChanging(name)) return;
    if (state !== 'running') violations.add('an up-to-date file is loaded', `${dest}: ${name} is ${state}`);
    else if (loaded !== text)
      violations.add('an up-to-date file is loaded', `${dest} is ${text}, but ${name} has ${loaded}`);
  }

  /** Waits for a revision as `put --wait` does, and checks each file that the revision changes. */
  async wait({ process, renderer }: Daemon, revision: number): Promise<RenderWaitResponse> {
    const { clock, keys, destinations, violations, trace } = this.#world;
    const askedAtMs = clock.monotonicMs();
    const response = await process.call('wait', () => renderer.wait(revision, WAIT_MS));
    const { timedOut, problems, notices } = response;
    const warnings = notices.filter(({ reason }) => NOT_LOADED.includes(reasonName(reason?.code ?? 0)));
    const named = [...problems, ...warnings].map(({ dest }) => dest);
    trace.add('wait', `revision ${revision}: ${timedOut ? 'timed out' : named.join(' ') || 'success'}`);
    if (timedOut || named.length > 0) return response;
    this.#world.count('successful waits');
    const isChanged = (key: string) => keys.value(key, revision) !== keys.value(key, revision - 1);
    for (const file of destinations) {
      if (file.treatment === undefined || file.isMoving || file.movedAtMs >= askedAtMs) continue;
      // The program may have read an edit that was made between the swap and the reload.
      if (file.editedAtMs >= askedAtMs) continue;
      if (!isChanged(file.key) && !(isChanged(SHARED_KEY) && keys.value(file.key, revision) !== undefined))
        continue;
      if (![...file.everLoaded].some((text) => file.revisionsOf(text, revision).length > 0))
        violations.add(
          'a successful wait is true',
          `revision ${revision}, but ${file.dest} has ${file.loaded}`,
        );
    }
    return response;
  }

  /** Checks that a renderer has left nothing behind. */
  onShutdown({ process }: Daemon): void {
    const { destinations, disk, violations } = this.#world;
    const dests = destinations.map(({ dest }) => dest);
    const directories = dests.map((dest) => dirname(dest));
    const staged = [...process.created].filter(
      (path) =>
        directories.includes(dirname(path)) && !dests.includes(path) && disk.inode(path) !== undefined,
    );
    const left = [
      // A query that hangs can't be cancelled.
      ...[...process.calls].flatMap(({ name }) =>
        /^(stat|resolve|read) /.test(name) ? [] : `the call ${name}`,
      ),
      ...[...process.timers.values()].map((delayMs) => `a timer of ${Math.round(delayMs)} ms`),
      ...staged,
    ];
    if (left.length > 0) violations.add('a shutdown leaves nothing', left.join(', '));
  }
}
