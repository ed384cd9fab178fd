// How secret one input of a render is, and which of several findings counts.

import type { Pair } from '../../backends/index.ts';
import { isKeyMaterial, isSecretPair } from '../../lib/text/index.ts';
import type { Secrecy } from '../model/index.ts';

const STRICTEST_FIRST: readonly Secrecy[] = ['private', 'inherited', 'suspected'];

export function strictest(...all: readonly (Secrecy | undefined)[]): Secrecy | undefined {
  return STRICTEST_FIRST.find((one) => all.includes(one));
}

/** For a key, a variable or a file that was read. */
export function secrecyOfInput(input: Pick<Pair, 'key' | 'value' | 'isPrivate'>): Secrecy | undefined {
  if (input.isPrivate) return 'inherited';
  if (!isSecretPair(input)) return undefined;
  return isKeyMaterial(input.value) ? 'inherited' : 'suspected';
}
