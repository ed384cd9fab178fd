// Which key HAProxy uses with a certificate that doesn't have it in its own file.
import { dirname, normalize } from 'node:path';
import type { OsFiles } from '../../../os/operating-system.ts';
import type { KeyPair, NewContent } from '../../../types.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { findCertificates, findSiblings, findUncertainPath } from './paths.ts';
import { hasCertificate, hasPrivateKey, isPem, MAX_PEM_BYTES } from './pem.ts';

/** Whether a file has a certificate or a key, but not both. */
export function isHalf({ after }: NewContent): boolean {
  if (after === undefined || after.length > MAX_PEM_BYTES || !isPem(after)) return false;
  const text = after.toString();
  return hasCertificate(text) !== hasPrivateKey(text);
}

/** Paths are compared as text. What that misses is left to HAProxy, whose check notices every mismatch. */
export async function findKeyPairs(
  configuration: HaproxyConfiguration,
  changed: readonly NewContent[],
  files: Pick<OsFiles, 'read'>,
): Promise<readonly KeyPair[]> {
  if (findUncertainPath(configuration.after) !== undefined) return [];
  const contents = new Map(changed.map(({ dest, after }) => [dest, after]));
  const { certificates } = await findCertificates(configuration, files);
  const pairs: KeyPair[] = certificates.flatMap(({ path, stated }) =>
    stated?.key === undefined ? [] : { certificate: normalize(path), key: normalize(stated.key) },
  );
  const siblings = findSiblings(configuration.after);
  const named = new Set(
    certificates.flatMap(({ path, stated }) => (stated === undefined ? normalize(`${path}/.`) : [])),
  );
  const paths = changed
    .filter(isHalf)
    .flatMap(({ dest }) => (dest.endsWith('.key') ? [dest.slice(0, -4), `${dest.slice(0, -4)}.crt`] : dest));
  for (const certificate of siblings.hasKey ? new Set(paths) : [])
    if (named.has(certificate) || named.has(dirname(certificate)))
      pairs.push({ certificate, key: siblings.pathOf(certificate, '.key') });

  const found: KeyPair[] = [];
  for (const { certificate = '', key = '' } of pairs) {
    if (!contents.has(certificate) && !contents.has(key)) continue;
    const text = contents.has(certificate)
      ? contents.get(certificate)?.toString()
      : (await files.read(certificate, MAX_PEM_BYTES).catch(() => undefined))?.text;
    // A key in the certificate's own file comes first.
    if (text !== undefined && !hasPrivateKey(text)) found.push({ certificate, key });
  }
  return found;
}
