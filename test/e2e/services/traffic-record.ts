import { cpSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A failure of the unmanaged control explains others within this time, which is the timeout of a request. */
const CONTROL_WINDOW_MS = 10_000;
const MAX_FAILURES = 10_000;

interface Failure {
  readonly atMs: number;
  readonly target: string;
  readonly failure: string;
}

/** What happened during a traffic test, with the same clock as the logs of the daemons and the proxies. */
export class TrafficRecord {
  readonly #timeline: string[] = [];
  readonly #problems: string[] = [];
  readonly #failures: Failure[] = [];
  readonly #controlFailuresMs: number[] = [];

  note(text: string): void {
    this.#timeline.push(`${new Date().toISOString()} ${text}`);
  }

  /** Records something that fails the test, without ending a long run. */
  problem(text: string): void {
    this.note(`PROBLEM: ${text}`);
    this.#problems.push(text);
    console.log(this.#timeline.at(-1));
  }

  requestFailed(target: string, failure: string): void {
    if (this.#failures.length === MAX_FAILURES) return;
    this.note(`FAILED REQUEST to ${target}: ${failure}`);
    this.#failures.push({ atMs: Date.now(), target, failure });
  }

  /** A request to a server that confetd doesn't manage has failed, so the machine is at fault. */
  controlFailed(failure: string): void {
    if (this.#controlFailuresMs.length === MAX_FAILURES) return;
    this.note(`failed request to the control: ${failure}`);
    this.#controlFailuresMs.push(Date.now());
  }

  /** The problems, and the failed requests during which the control was healthy. */
  get faults(): readonly string[] {
    const unexplained = this.#failures.filter(
      ({ atMs }) =>
        !this.#controlFailuresMs.some((controlMs) => Math.abs(controlMs - atMs) < CONTROL_WINDOW_MS),
    );
    return [
      ...this.#problems,
      ...unexplained.map(
        ({ atMs, target, failure }) => `${new Date(atMs).toISOString()} ${target}: ${failure}`,
      ),
    ];
  }

  get summary(): string {
    return `${this.#failures.length} failed requests to the proxies, ${this.#controlFailuresMs.length} to the control`;
  }

  /** Replaces `directory` with the timeline, these logs and copies of these directories, each by name. */
  save(directory: string, logs: ReadonlyMap<string, string>, directories: ReadonlyMap<string, string>): void {
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'timeline.log'), `${this.#timeline.join('\n')}\n`);
    for (const [name, text] of logs) writeFileSync(join(directory, `${name}.log`), text);
    const filter = (path: string) => statSync(path, { throwIfNoEntry: false })?.isSocket() === false;
    for (const [name, path] of directories) cpSync(path, join(directory, name), { recursive: true, filter });
  }
}
