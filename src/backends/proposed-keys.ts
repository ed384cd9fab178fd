import type { KeyUpdate } from './source.ts';

/** A key with its proposed value, which is undefined if the key would be deleted. */
export interface ProposedKey {
  readonly key: string;
  readonly value: string | undefined;
}

export function updatesOf(keys: readonly ProposedKey[], modRevision: number): readonly KeyUpdate[] {
  return keys.map(({ key, value }) =>
    value === undefined
      ? { type: 'delete', key, modRevision }
      : { type: 'put', pair: { key, value, modRevision } },
  );
}
