// Which commands answer for a value that is in effect and does harm: the one that has stored it, its repetitions,
// and a wait for all files.
import type { Target } from '../targets.ts';
import type { Evidence } from '../truth.ts';
import type { WaitQuestion } from './question.ts';

export class Harms {
  /** The targets whose harmful value was loaded by its own change, while all was well. */
  readonly #proven = new Set<Target>();
  /** The targets whose harmful value may have been loaded together with the change of the last command. */
  #arrived: readonly Target[] = [];

  /** Must be called for each command that waits, before it is judged. */
  learn(question: WaitQuestion, evidence: Evidence): void {
    this.#arrived = evidence.targets.filter(
      (one) => !evidence.has(one, 'before', 'harmful value') && evidence.has(one, 'after', 'harmful value'),
    );
    for (const one of this.#proven) if (!evidence.certainly(one, 'harmful value')) this.#proven.delete(one);
    const { target } = question;
    if (target === undefined || !writesPitfall(question) || !this.#arrived.includes(target)) return;
    const wasWell = !evidence.has(target, 'before', 'wrong health check', 'application down', 'no server up');
    if (wasWell && !evidence.possibly(target, 'stopped', 'crashed')) this.#proven.add(target);
  }

  mustFail(question: WaitQuestion, evidence: Evidence): boolean {
    const isAsked = (one: Target): boolean =>
      question.target === undefined || (question.target === one && writesPitfall(question));
    return [...this.#proven].some((one) => isAsked(one) && !evidence.possibly(one, 'stopped', 'crashed'));
  }

  /** Whether the harm that is reported for `reported` may fail the command. An application's own outage never does. */
  mayFail(question: WaitQuestion, reported: Target, evidence: Evidence): boolean {
    if (!evidence.possibly(reported, 'harmful value', 'wrong health check')) return false;
    const { target } = question;
    if (target === undefined) return true;
    if (target.service !== reported.service) return false;
    // Any other content of a CA file may be a failed correction.
    const altersCheck = writesPitfall(question) || target.isCaFile === true;
    return altersCheck || this.#arrived.some(({ service }) => service === target.service);
  }
}

const writesPitfall = ({ target, key }: WaitQuestion): boolean =>
  key !== undefined && key === target?.pitfall?.key;
