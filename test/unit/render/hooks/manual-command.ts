import { expect } from 'vitest';
import type { Exit } from '../../../../src/lib/subprocess/exit.js';
import type { CommandOptions, RunCommand } from '../../../../src/lib/subprocess/types.js';

/** A command that exits when the test says so. Fails the test if two runs overlap. */
export class ManualCommand {
  readonly started: CommandOptions[] = [];
  #end: ((ok: boolean) => void) | undefined;
  readonly run: RunCommand = (_spec, options) => {
    expect(this.#end).toBeUndefined();
    this.started.push(options);
    return new Promise((resolve) => {
      const end = (ok: boolean, exit: Exit = { type: 'exited', code: ok ? 0 : 1 }): void => {
        this.#end = undefined;
        options.signal?.removeEventListener('abort', cancelled);
        resolve({ ok, exit, output: '', durationMs: 1 });
      };
      const cancelled = (): void => end(false, { type: 'cancelled' });
      this.#end = end;
      options.signal?.addEventListener('abort', cancelled);
    });
  };
  async end(ok = true): Promise<void> {
    this.#end?.(ok);
    for (let tick = 0; tick < 100; tick++) await Promise.resolve();
  }
  keys(run: number): string[] {
    return Array.from(this.started[run]?.input ?? '')
      .join('')
      .split('\n')
      .filter((line) => line !== '')
      .map((line): string => JSON.parse(line).key);
  }
}
