// Finds the passwords in the values of flags and variables.

import { attempt } from '../attempt.ts';
import type { Credential } from '../credentials/protection.ts';

/** Returns the secret parts of a value. If there are none, the value is no credential. */
export type FindSecrets = (value: string) => readonly string[];

/** For a password or a token. */
export const wholeValue: FindSecrets = (value) => (value === '' ? [] : [value]);

/** For `NAME` or `NAME:PASSWORD`. */
export const passwordOfLogin: FindSecrets = (value) => wholeValue(/:(.*)/s.exec(value)?.[1] ?? '');

/**
 * For addresses such as `redis://NAME:PASSWORD@HOST`, with or without a scheme. As in `withoutUserinfo`, a password ends
 * at the last `@`, even if it has a space or a `/` that should have been encoded. Returns each password also decoded.
 */
export const passwordsOfUrls: FindSecrets = (value) =>
  [...value.matchAll(/:(?!\/\/)([^,]+)@/g)].flatMap(([, password = '']) => {
    const decoded = attempt(() => decodeURIComponent(password));
    return decoded === undefined ? [password] : [password, decoded];
  });

/** Returns a credential for each of the `variables` that holds a secret. `finders` has an entry for each flag that can. */
export function credentialsInVariables(
  variables: ReadonlyMap<string, string>,
  env: Readonly<Record<string, string | undefined>>,
  finders: Readonly<Record<string, FindSecrets>>,
): readonly Credential[] {
  return [...variables]
    .map(([name, flag]) => ({ name, secrets: finders[flag]?.(env[name] ?? '') ?? [] }))
    .filter(({ secrets }) => secrets.length > 0);
}
