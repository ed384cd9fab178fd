import type { ServiceWarning } from '../types.ts';

/** `place` is such as `upstream web`. `cause` is set if a change of the file `dest` has left it in use without a server. */
export function emptyBackendWarning(
  place: string,
  cause: { readonly dest?: string | undefined } | undefined,
): ServiceWarning {
  const text = `${place} is in use, and has no server left`;
  return { text, path: cause?.dest, fingerprint: text, isOwn: cause !== undefined, isEmptyBackend: true };
}
