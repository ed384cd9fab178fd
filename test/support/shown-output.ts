// Compares the output that a page of the documentation shows with what its commands really print.

import { expect } from 'vitest';
import { maskDurations } from './durations.ts';

/** Replaces what differs from run to run: times, durations, revisions, IDs, and the widths of columns. */
function normalize(text: string): string {
  return maskDurations(text)
    .replace(/(\d{4}-\d\d-\d\d[T ]|\b)\d\d:\d\d:\d\d(\.\d+)?Z?/g, 'TIME')
    .replace(/\b(rev|revision) \d+/g, '$1 N')
    .replace(/\b[0-9a-f]{12,16}\b/g, 'ID')
    .split('\n')
    .map((line) => line.trim().replace(/\s+/g, ' '))
    .filter((line) => line !== '')
    .map((line) => `${line}\n`)
    .join('');
}

function patternOf(line: string): string {
  if (line === '…\n') return '(.*\n)*';
  return line.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*');
}

/**
 * Fails unless `shown` is the whole output, in its order. Within a line, `…` stands for any text. On a line of its own, it
 * stands for any number of lines.
 */
export function expectShown(output: string, shown: string): void {
  const lines = normalize(shown).match(/.*\n/g) ?? [];
  const matches = new RegExp(`^${lines.map(patternOf).join('')}$`).test(normalize(output));
  expect(matches, `the page shows:\n${shown}\nbut the commands print:\n${output}\n`).toBe(true);
}
