/** The layout that all paragraphs of an explanation share. */
import type { CommandStatus } from '../../../../../proto/generated/render.ts';
import { formatAge, formatTook } from '../../../../output/time.ts';

export function field(name: string, value: string): string {
  return `  ${name.padEnd(10)}  ${value}`;
}

/** A field with several lines, of which only the first has the name. */
export function fieldLines(name: string, values: readonly string[]): string[] {
  return values.map((value, index) => field(index === 0 ? name : '', value));
}

export function outputLines(output: string): string[] {
  return output === '' ? [] : fieldLines('output', output.split('\n'));
}

/** Such as `3m2s ago, took 1.7 ms`. */
export function timing({ at, durationMs }: Pick<CommandStatus, 'at' | 'durationMs'>, nowMs: number): string {
  return `${formatAge(at, nowMs)} ago, took ${formatTook(durationMs)}`;
}
