import { type Log, logTo } from '../../../../src/lib/io/log.ts';
import type { OnceResult } from '../../../../src/render/index.ts';
import type { ManagedFile } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { CheckedQuestion } from './problem-check.ts';

/** Compares the exit code and the messages of one one-shot with what is the case. */
export class OneShotCheck {
  /** The log for the one-shot. */
  readonly log: Log;
  readonly #world: World;
  readonly #strict: boolean;
  readonly #question: CheckedQuestion;
  /** Each warning and error, with its fields. */
  readonly #lines: string[] = [];

  constructor(world: World, strict: boolean) {
    this.#world = world;
    this.#strict = strict;
    this.#question = world.checks.problems.ask();
    this.log = logTo((level, fields, message) => {
      world.trace.add('log', `${level}: ${message.split('\n')[0]}`);
      this.#lines.push(`${JSON.stringify(fields)} ${message}`);
    }, 'warn');
    // See docs/guarantees.md: without a state directory, only a service's workers tell of earlier reloads.
    for (const file of world.host.hasState ? [] : world.destinations)
      if (file.program?.isOlderThan(file) === true) file.believed.delete(file.text);
      else file.believed.add(file.text);
  }

  onExit(result: OnceResult, isInterrupted: boolean): void {
    if (result.ok) {
      this.#world.count(`successful ${this.#strict ? 'strict ' : ''}one-shots`);
      for (const file of this.#world.destinations) this.#checkApplied(file, result.revision);
    } else this.#checkFailure(result, isInterrupted);
  }

  #checkApplied(file: ManagedFile, revision: number): void {
    const { keys, checks } = this.#world;
    const { dest, key, text, loaded, program } = file;
    const { askedAtMs } = this.#question;
    if (program === undefined) return;
    const { name, state, stateSinceMs, loadedByHandAtMs } = program;
    const isInPlace = file.revisionsOf(text).includes(revision) && !checks.files.isBroken(file);
    this.#world.check(
      'a successful one-shot is true',
      isInPlace && state === 'running' && loaded === text,
      `revision ${revision}: ${dest} is ${text}, and ${name} is ${state} with ${loaded}`,
      {
        'an edit of conf.d is taking effect': file.isMoving,
        'the file was edited meanwhile': file.editedAtMs >= askedAtMs,
        'the file of a deleted item may stay':
          keys.value(key, revision) === undefined && (file.isForeign || file.mayBeLeft || text === undefined),
        'the service has changed meanwhile':
          isInPlace && Math.max(state === 'running' ? -1 : stateSinceMs, loadedByHandAtMs) >= askedAtMs,
        "a one-shot doesn't fail for a stopped or unverified service without --strict":
          isInPlace && !this.#strict && (file.isUnproven || state !== 'running'),
        "confetd can't see what is loaded": isInPlace && state === 'running' && file.believed.has(text),
      },
    );
  }

  #checkFailure({ files }: OnceResult, isInterrupted: boolean): void {
    const world = this.#world;
    const { problems } = world.checks;
    const question = this.#question;
    const failed = files.filter(({ state }) => state !== 'UpToDate');
    // The command says itself that it was interrupted.
    const exemptions = { 'confetd was stopped meanwhile': isInterrupted };
    const [says, hasCause] = [
      'a one-shot that fails says why',
      'a one-shot fails only with a cause',
    ] as const;
    for (const { dest, error } of failed) {
      const isNamed = this.#lines.some((line) => line.includes(dest) || line.includes(error));
      world.check(says, isNamed, `nothing is logged about ${dest}: ${error}`, exemptions);
      const isTrue = problems.hasAny('problem', world.file(dest), question);
      world.check(hasCause, isTrue, `${dest}: ${error}`, exemptions);
    }
    if (failed.length > 0) return;
    world.check(says, this.#lines.length > 0, 'nothing is logged', exemptions);
    const hasWarning = files.some(({ dest }) => problems.hasAny('warning', world.file(dest), question));
    world.check(hasCause, this.#strict && hasWarning, this.#lines.join('; '), exemptions);
  }
}
