import { expect } from 'vitest';

/** Vitest would compare buffers as objects with a property for each byte, which takes seconds for a megabyte. */
function equalBytes(one: unknown, other: unknown): boolean | undefined {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array)) return undefined;
  return one.constructor === other.constructor && Buffer.compare(one, other) === 0;
}

expect.addEqualityTesters([equalBytes]);
