// nginx accepts a certificate with a private key of another type, and then fails each handshake. The renderer compares the
// two when one of them changes. This file does so when the configuration begins to use files that are already in place.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { OperatingSystem } from '../../os/operating-system.ts';
import { quoted } from '../../report/quotes.ts';
import type { FileChange } from '../../types.ts';
import { MAX_PEM_BYTES, type Site } from '../served-names.ts';

/** Maximum number of pairs that are compared for one change. Each takes about a millisecond. */
const MAX_PAIRS = 1_000;

type Deps = Pick<OperatingSystem, 'files' | 'clock'>;

/**
 * Returns the conflicts of the files that give a site a new pair whose halves don't belong together. Never rejects.
 * A pair that nginx already uses isn't compared, so one that was wrong before confetd took over isn't reported.
 */
export async function findMismatchedPairs(
  before: readonly Site[],
  after: readonly Site[],
  files: readonly FileChange[],
  os: Deps,
): Promise<ReadonlyMap<string, string>> {
  const conflicts = new Map<string, string>();
  if (before === after) return conflicts;
  const idOf = ({ certificate, key }: Site): string => `${certificate}\n${key}`;
  const used = new Set(before.map(idOf));
  const changed = new Set(files.map(({ dest }) => dest));
  const results = new Map<string, boolean>();
  for (const site of after) {
    const { certificate, key, dests } = site;
    const id = idOf(site);
    if (key === undefined || used.has(id) || changed.has(certificate) || changed.has(key)) continue;
    if (!results.has(id) && results.size < MAX_PAIRS) results.set(id, await isMismatch(certificate, key, os));
    if (results.get(id) !== true) continue;
    const text = `the certificate in ${quoted(certificate)} and the private key in ${quoted(key)} don't belong together`;
    for (const dest of dests.length > 0 ? dests : changed) conflicts.set(dest, text);
  }
  return conflicts;
}

/** A file that can't be read or parsed, such as an encrypted key, is left to nginx. */
async function isMismatch(certificate: string, key: string, { files, clock }: Deps): Promise<boolean> {
  const read = async (path: string): Promise<string> => (await files.read(path, MAX_PEM_BYTES))?.text ?? '';
  await clock.yield();
  try {
    const leaf = new X509Certificate(await read(certificate));
    // Without a passphrase, OpenSSL might ask for one on the terminal.
    return !leaf.checkPrivateKey(createPrivateKey({ key: await read(key), passphrase: '' }));
  } catch {
    return false;
  }
}
