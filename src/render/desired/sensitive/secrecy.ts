// Finds out which secrets a render has read, and which a file on disk has.

import { inSubtrees, type Mirror, type Pair } from '../../../backends/index.ts';
import { bytesOf, hasPrivateKey, isSecretPair } from '../../../lib/text/index.ts';
import type { Dependencies, LookupCache, RenderContext } from '../../../templates/index.ts';
import type { Secrecy } from '../../model/index.ts';
import { secrecyOfInput, strictest } from '../input-secrecy.ts';
import type { Inputs } from '../inputs.ts';

type Environment = RenderContext['env'];

/** A shorter value would be found in many files by chance. */
const MIN_SEARCHED_LENGTH = 4;

/** `content` is undefined if the render has failed. */
export function secrecyOfRender(
  { secrecy }: Dependencies,
  { variables, lookups }: Inputs,
  env: Environment,
  cache: LookupCache,
  content: Buffer | undefined,
): Secrecy | undefined {
  if (hasPrivateKey(content)) return 'private';
  const ofVariables = [...variables].map((key) =>
    env[key] === undefined ? undefined : secrecyOfInput({ key, value: env[key] }),
  );
  const ofFiles = lookups.map((lookup) => {
    if (lookup.type !== 'file') return undefined;
    const outcome = cache.get(lookup);
    const value = outcome !== undefined && 'value' in outcome ? outcome.value : '';
    return typeof value === 'string' ? secrecyOfInput({ key: lookup.path, value }) : 'inherited';
  });
  return strictest(secrecy, ...ofVariables, ...ofFiles);
}

/** Searches files for the values of secret keys and variables, where no record says what a file was rendered from. */
export class SecretSearch {
  readonly #env: Environment;
  /** Shared by all files that are rendered from the same keys, of which there may be very many. */
  readonly #pairs = new WeakMap<Mirror, readonly Pair[]>();
  #variables: readonly string[] | undefined;

  constructor(env: Environment) {
    this.#env = env;
  }

  findsAny(content: Buffer, keys: Mirror, subtrees: readonly string[]): boolean {
    const pairs = this.#pairs.getOrInsertComputed(keys, () => keys.withPrefix('').filter(isSecretPair));
    this.#variables ??= Object.keys(this.#env).flatMap((key) => {
      const value = this.#env[key] ?? '';
      return isSecretPair({ key, value }) ? value : [];
    });
    const values = pairs.flatMap(({ key, value }) => (inSubtrees(subtrees, key) ? value : []));
    return [...values, ...this.#variables]
      .map((value) => value.trim())
      .some((value) => value.length >= MIN_SEARCHED_LENGTH && content.includes(bytesOf(value)));
  }
}
