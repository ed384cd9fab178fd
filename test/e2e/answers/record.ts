import type { Exemption } from './judge/exemptions.ts';
import { type Verdict, WRONG_ANSWERS, type WrongAnswer } from './judge/verdict.ts';
import type { Evidence } from './truth.ts';

/** What has happened in one seed: a trace for people to read, and the counts. */
export class RunRecord {
  readonly wrongAnswers: string[] = [];
  readonly #lines: string[] = [];
  readonly #counts = new Map<string, number>(WRONG_ANSWERS.map((kind) => [kind, 0]));
  readonly #startMs = performance.now();

  get trace(): string {
    return this.#lines.join('\n');
  }

  get counts(): string {
    return [...this.#counts].map(([name, count]) => `${name}: ${count}`).join(', ');
  }

  log(text: string): void {
    const seconds = ((performance.now() - this.#startMs) / 1_000).toFixed(1).padStart(6);
    this.#lines.push(`${seconds}  ${text.trimEnd().replaceAll('\n', '\n            ')}`);
  }

  count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /** Takes the verdicts on one answer. */
  judged(verdicts: Iterable<Verdict>, evidence?: Evidence): void {
    const before = this.wrongAnswers.length;
    this.count('answers');
    for (const verdict of verdicts)
      if (typeof verdict === 'string') this.exempt(verdict);
      else this.wrong(verdict.kind, verdict.what);
    if (evidence !== undefined && this.wrongAnswers.length > before)
      this.log(`the truth:\n${evidence.describe()}`);
  }

  wrong(kind: WrongAnswer, what: string): void {
    this.count(kind);
    this.wrongAnswers.push(`${kind}: ${what}`);
    this.log(`!!! ${kind}: ${what}`);
  }

  exempt(name: Exemption): void {
    this.count(`exempt (${name})`);
    this.log(`    exempt: ${name}`);
  }
}
