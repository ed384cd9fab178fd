// The daemon loads this at its first prediction, which would take real time in the middle of a run.
import '../../../../src/render/prediction/responses.ts';
import { fails, findingsOfCheck } from '../../../../src/grading/index.ts';
import { codeOf } from '../../../../src/lib/errors.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import {
  PreviewedFile_Effect as Effect,
  type RenderPreviewResponse,
  type RenderWaitResponse,
} from '../../../../src/proto/generated/render.ts';
import type { PredictionRequest, Refusal } from '../../../../src/proto/index.ts';
import { stateName } from '../../../../src/proto/render-status.ts';
import { SHARED_KEY } from '../content.ts';
import type { Daemon } from '../host.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { World } from '../world.ts';

/** Undefined deletes a key. */
export type Values = Readonly<Record<string, string | undefined>>;

/** The reasons that follow from the keys and files alone. Which command finds a defect first makes no difference. */
const FORESEEABLE: Readonly<Record<string, string>> = {
  TemplateFailed: 'render',
  KeysMissing: 'keys',
  TooFewKeys: 'keys',
  CheckFailed: 'check',
  VerifyFailed: 'check',
  ServiceConflict: 'conflict',
};
const WRITES: readonly Effect[] = [Effect.NEW, Effect.CHANGED, Effect.REMOVED];
/** The daemon saves its state a second after a change. */
const SETTLING_MS = 2_500;
const NEVER = new AbortController().signal;

export interface Prediction {
  readonly values: Values;
  readonly refusals: readonly Refusal[];
  readonly description: RenderPreviewResponse;
  /** What was on the disk. */
  readonly texts: ReadonlyMap<ManagedFile, Text>;
  /** What the programs ran with. A retry may have had a text on the disk that was about to be rolled back to this. */
  readonly loaded: ReadonlyMap<ManagedFile, Text>;
  /** The files that weren't up to date. */
  readonly behind: ReadonlySet<ManagedFile>;
}

/** Asks what a change would do, and compares that with what the daemon then does. */
export class PredictionCheck {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Asks while faults and other changes go on. The answer may be outdated at once, but no other invariant may suffer. */
  async askAmidFaults(daemon: Daemon, values: Values): Promise<void> {
    try {
      await (this.#world.keys.revision % 2 === 0
        ? this.#refusals(daemon, values)
        : this.#describe(daemon, values));
    } catch (error) {
      if (codeOf(error) !== 'unavailable' && codeOf(error) !== 'failed_precondition') throw error;
    }
  }

  /** Asks as `--wait` and as `--check` do, while there is no fault and no change is pending. */
  async ask(daemon: Daemon, values: Values): Promise<Prediction> {
    const { destinations, trace, clock, host } = this.#world;
    await sleep(clock, SETTLING_MS);
    const statuses = () => daemon.session.renderer.status().resources;
    const [earlier, lines, askedAtMs] = [statuses(), trace.lines, clock.monotonicMs()];
    const before = JSON.stringify(earlier);
    const refusals = await this.#refusals(daemon, values);
    const description = await this.#describe(daemon, values);
    const behind = earlier.filter(({ status }) => stateName(status) !== 'up_to_date');
    const after = JSON.stringify(statuses());
    // A prediction looks at the disk, so the daemon then knows of a file that its retry has put in place.
    const isRetryInPlace = behind.some(({ dest }) => {
      const { text, loaded } = this.#world.file(dest);
      return text !== loaded;
    });
    // Each write and each command of the daemon is in the trace.
    this.#world.check(
      'a prediction changes nothing',
      trace.lines === lines && after === before,
      after === before ? 'the daemon has done something' : `the status was ${before}, and is ${after}`,
      {
        'a retry or a resync may run meanwhile':
          isRetryInPlace || (clock.monotonicMs() > askedAtMs && (behind.length > 0 || host.intervalMs > 0)),
      },
    );
    const effects = description.files.map(({ dest, effect }) => `${dest} ${effect}`);
    trace.add(
      'asked',
      `${Object.entries(values).join(' ')}: ${effects.join(', ')}; refused: ${describe(refusals)}`,
    );
    return {
      values,
      refusals,
      description,
      texts: new Map(destinations.map((file) => [file, file.text])),
      loaded: new Map(destinations.map((file) => [file, file.loaded])),
      behind: new Set(behind.map(({ dest }) => this.#world.file(dest))),
    };
  }

  /** `response` is that of the wait for the predicted change. Nothing else has happened in between. */
  compare(prediction: Prediction, response: RenderWaitResponse): void {
    const world = this.#world;
    const { values, refusals, description, behind } = prediction;
    const problems = response.problems.map(({ subject: dest, reason }) => ({
      dest,
      code: reason?.code ?? '',
    }));
    const detail = `refused: ${describe(refusals)}; the wait has: ${describe(problems)}`;
    const foreseeable = problems.filter(({ code }) => code in FORESEEABLE);
    const isCheckFailed = findingsOfCheck(description).some((finding) => fails(finding, 'check'));
    // A command that reads several files fails for all of them. Only the daemon goes on to find the one at fault.
    const agrees = (one: Problem, other: Problem): boolean =>
      (FORESEEABLE[one.code] ?? one.code) === (FORESEEABLE[other.code] ?? other.code) &&
      world.file(one.dest).program === world.file(other.dest).program;
    // In a blocked group, the daemon doesn't get to see that an earlier value fails the check.
    const isBlockedAndInvalid = ({ dest, code }: Problem, { program }: ManagedFile): boolean => {
      if (code !== 'GroupBlocked') return false;
      const blocked = world.file(dest);
      const earlier = world.keys.value(blocked.key, description.revision);
      return blocked.program === program && program?.verifies([earlier]) === false;
    };

    // A prediction names all reasons. The daemon gives up at a conflict, and at a group that another file blocks, before
    // it runs the check that would fail for this file and for the others of its program.
    const isCutShort = (refusal: Problem): boolean =>
      refusals.some(
        (other) =>
          agrees(other, refusal) &&
          problems.some(({ dest, code }) => dest === other.dest && code === 'GroupBlocked'),
      ) ||
      (refusal.code === 'VerifyFailed' &&
        problems.some(
          (one) =>
            agrees(one, { ...refusal, code: 'ServiceConflict' }) &&
            refusals.some((other) => agrees(other, one)),
        ));

    for (const refusal of refusals)
      world.check(
        'a refused change fails its wait for that reason',
        problems.some((one) => agrees(one, refusal)) || isCutShort(refusal),
        detail,
      );
    for (const problem of foreseeable) {
      const file = world.file(problem.dest);
      // The same check may fail without the change, for another file that is checked together with this one.
      const isOld =
        foreseeable.some((other) => agrees(other, problem) && behind.has(world.file(other.dest))) ||
        problems.some((other) => isBlockedAndInvalid(other, file));
      world.check('a change that newly breaks a file is refused', refusals.length > 0, detail, {
        'a file that fails without the change refuses no wait': isOld,
      });
      if (file.key in values || !behind.has(file))
        world.check('a check fails if a file that reads the change does', isCheckFailed, detail);
    }
    for (const file of world.destinations) this.#compareContent(file, prediction, problems.length === 0);
  }

  #compareContent(file: ManagedFile, prediction: Prediction, hasSucceeded: boolean): void {
    const { values, description, texts, loaded, behind } = prediction;
    const { dest, text, key } = file;
    const listed = description.files.find((one) => one.dest === dest && WRITES.includes(one.effect));
    const predicted = listed === undefined ? texts.get(file) : /^\+(?!\+)(.*)$/m.exec(listed.diff ?? '')?.[1];
    // A change that fails may leave any of its files as it was.
    // One that isn't listed stays as it is too, although a retry may have had another text in place for the moment.
    const isKept =
      (!hasSucceeded || listed === undefined) &&
      (text === texts.get(file) || (behind.has(file) && text === loaded.get(file)));
    this.#world.check(
      'a file gets its predicted content',
      text === predicted || isKept,
      `${dest} is ${text} instead of ${predicted}`,
      {
        'a file that was behind may catch up with any change':
          behind.has(file) && !(key in values) && (!(SHARED_KEY in values) || listed === undefined),
      },
    );
  }

  #refusals({ process, session }: Daemon, values: Values): Promise<readonly Refusal[]> {
    // The session's `validate` would answer nothing, because the simulated source has no history.
    const request = requestOf(values, 'wait');
    return process.request('refusals', () =>
      session.renderer.refusals(request, this.#world.keys.revision, NEVER),
    );
  }

  #describe({ process, session }: Daemon, values: Values): Promise<RenderPreviewResponse> {
    const request = requestOf(values, 'check');
    return process.request('check', () =>
      session.renderer.describeChange(request, this.#world.keys.revision, NEVER),
    );
  }
}

interface Problem {
  readonly dest: string;
  readonly code: string;
}

function describe(problems: readonly Problem[]): string {
  return problems.map(({ dest, code }) => `${dest} ${code}`).join(', ') || 'nothing';
}

function requestOf(values: Values, purpose: PredictionRequest['purpose']): PredictionRequest {
  const keys = Object.entries(values).map(([key, value]) => ({ key, value }));
  return { keys, purpose, isForWrite: true, reveal: true };
}
