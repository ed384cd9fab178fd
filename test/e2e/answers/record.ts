import type { Exemption } from './exemptions.js';

const WRONG_ANSWERS = ['false success', 'false alarm', 'disagreement', 'useless advice'] as const;

export type WrongAnswer = (typeof WRONG_ANSWERS)[number];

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

  wrong(kind: WrongAnswer, what: string, evidence = ''): void {
    this.count(kind);
    this.wrongAnswers.push(`${kind}: ${what}`);
    this.log(`!!! ${kind}: ${what}\n${evidence}`);
  }

  exempt(name: Exemption): void {
    this.count(`exempt (${name})`);
    this.log(`    exempt: ${name}`);
  }
}
