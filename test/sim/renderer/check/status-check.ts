import type { RenderStatusResponse, ResourceStatus } from '../../../../src/proto/generated/render.ts';
import { stateName } from '../../../../src/proto/render-status.ts';
import type { RenderEvent } from '../../../../src/render/index.ts';
import type { Daemon } from '../host.ts';
import type { ManagedFile } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { Exemptions } from './exemptions.ts';
import { type CheckedQuestion, NOT_LOADED } from './problem-check.ts';

export const codeOf = ({ status }: ResourceStatus): string => status?.reason?.code ?? '';

/** The codes of the reason and of the warnings. */
function codesOf({ status }: ResourceStatus): readonly string[] {
  return [status?.reason ?? [], status?.warnings ?? []].flat().map(({ code }) => code);
}

export function describeStatus(file: ResourceStatus): string {
  const { reason, warnings = [], retryAt } = file.status ?? {};
  return [
    `${file.dest} is ${stateName(file.status)}`,
    ...(reason === undefined ? [] : [`${codeOf(file)}: ${reason.message}`]),
    ...warnings.map(({ code, message }) => `${code}: ${message}`),
    ...(retryAt ? ['with a retry'] : []),
  ].join(', ');
}

/** Compares the status with what is the case. */
export class StatusCheck {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Asks for the status, and checks what it says about each file. */
  async ask({ process, session }: Daemon): Promise<readonly ResourceStatus[]> {
    const { problems } = this.#world.checks;
    const question = problems.ask();
    const response = await process.request('status', async () => {
      this.#checkUnready(session);
      const status = await session.status();
      this.#checkUnready(session);
      return status;
    });
    this.#world.count('statuses');
    for (const status of response.resources) {
      const file = this.#world.file(status.dest);
      const codes = codesOf(status);
      if (codes.length > 0) this.#world.trace.add('status', describeStatus(status).replaceAll('\n', ' '));
      problems.checkTrue(file, codes, question, 'the status');
      problems.checkNamed(file, codes, question, 'the status');
      if (stateName(status.status) !== 'up_to_date') continue;
      problems.onUpToDate(file, question);
      this.#checkUpToDate(file, status, response, question);
    }
    return response.resources;
  }

  /** Once confetd has reported an edit, it must not rely on what was loaded before it. */
  onEvent(event: RenderEvent): void {
    const isRepaired = event.type === 'written' && event.drift;
    if (isRepaired) this.#world.file(event.dest).believed.clear();
  }

  #checkUnready({ renderer }: Daemon['session']): void {
    const { notableFiles, unlistedPending = 0 } = renderer.briefStatus('unready');
    const listed = new Set(notableFiles.map(({ dest }) => dest));
    let counted = 0;
    for (const { dest, status } of renderer.status().resources)
      this.#world.check(
        'a health check lists or counts each file that is not up to date',
        stateName(status) === 'up_to_date' ||
          listed.has(dest) ||
          (stateName(status) === 'pending' && ++counted <= unlistedPending),
        `${dest} is missing`,
      );
  }

  #checkUpToDate(
    file: ManagedFile,
    status: ResourceStatus,
    { sourceRevision: revision, filesKnown }: RenderStatusResponse,
    { askedAtMs }: CheckedQuestion,
  ): void {
    const world = this.#world;
    const { dest, text, loaded, program, service } = file;
    const ofFile: Exemptions = {
      'an edit of conf.d is taking effect': file.hasMovedSince(askedAtMs),
      'the file was edited meanwhile': file.editedAtMs >= askedAtMs,
      'the file of a deleted item may stay': file.isForeign && file.revisionsOf(undefined).includes(revision),
      // A removed file may have got its item back.
      'not all items are known yet': file.isItem && text === undefined && !filesKnown,
    };
    const appliedRevision = status.status?.appliedRevision ?? 0;
    const revisions = file.revisionsOf(text);
    world.check(
      'an up-to-date file matches the keys',
      revisions.includes(appliedRevision) &&
        // Until the keys have been loaded, the source has no revision.
        revisions.includes(revision || appliedRevision) &&
        !world.checks.files.isBroken(file),
      `${dest} is ${text} at revision ${revision}`,
      ofFile,
    );
    if (program === undefined) return;
    const { name, state, stateSinceMs, loadedByHandAtMs } = program;
    const ofProgram: Exemptions = {
      ...ofFile,
      'a true warning says that the file may not be loaded': codesOf(status).some((code) =>
        NOT_LOADED.includes(code),
      ),
      'the service has changed meanwhile': Math.max(stateSinceMs, loadedByHandAtMs) >= askedAtMs,
    };
    if (service !== undefined) world.checks.services.checkInstances(service, file, ofProgram);
    world.check(
      'an up-to-date file is loaded',
      state === 'running' && loaded === text,
      `${dest} is ${text}, but ${name} is ${state} with ${loaded}`,
      { ...ofProgram, "confetd can't see what is loaded": state === 'running' && file.believed.has(text) },
    );
  }
}
