import { expect } from 'vitest';

/** Vitest would compare buffers as objects with a property for each byte, which takes seconds for a megabyte. */
function equalBytes(a: unknown, b: unknown): boolean | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined;
  return a.constructor === b.constructor && Buffer.compare(a, b) === 0;
}

expect.addEqualityTesters([equalBytes]);
