// Of the certificates of a listener that share a host name and a kind of key, HAProxy presents the first, without a warning.
import { mapConcurrently, messageOf, systemCode } from '../../../lib/index.ts';
import type { OsFiles } from '../../os/operating-system.ts';
import type { ShadowedFiles, Shadowing } from '../../types.ts';
import {
  findUnreadFile,
  type HaproxyConfiguration,
  joinPath,
  STAT_CONCURRENCY,
} from './configuration/configuration.ts';
import { findCertificates, findUncertainPath, type Offer } from './configuration/paths.ts';
import type { CertificateSelector, HostNames, LoadedCertificate } from './runtime/certificates.ts';

/** The files of a directory that HAProxy doesn't load as certificates. */
const SKIPPED = /^\.|\.(?:key|issuer|ocsp|sctl)$/;

interface ShadowingDeps {
  readonly files: OsFiles;
  readonly hostNames: HostNames;
  /** Asks the running process about certificates, by its names for them. */
  readonly describe: (names: readonly string[]) => Promise<ReadonlyMap<string, CertificateSelector>>;
  readonly signal: AbortSignal;
}

/**
 * Goes by the files on disk. Leaves out a name that only another's wildcard covers.
 *
 * A check before the write doesn't foresee the result. With `generate-dummy on`, HAProxy never reads a certificate's
 * file, and presents another one without a warning.
 */
export async function findShadowed(
  configuration: HaproxyConfiguration,
  dests: readonly string[],
  { files, hostNames, describe, signal }: ShadowingDeps,
): Promise<ShadowedFiles> {
  const shadowed = new Map<string, Shadowing>();
  if (findUncertainPath(configuration.after) !== undefined) return shadowed;
  // Without any file, as for an HAProxy in another container, the analysis doesn't apply.
  let unread = configuration.after.length === 0 ? undefined : findUnreadFile(configuration);
  const { offers: offered } = await findCertificates(configuration, files).catch((error: unknown) => {
    if (!configuration.invocation.isRunning) throw error;
    unread ??= messageOf(error);
    return { offers: [] };
  });
  if (unread !== undefined) for (const dest of dests) shadowed.set(dest, unverified(unread));
  const listeners: (readonly (Offer & LoadedCertificate)[])[] = [];
  for (const offers of offered) {
    signal.throwIfAborted();
    const found = (await mapConcurrently(offers, STAT_CONCURRENCY, (offer) => expand(offer, files))).flat();
    if (found.length > 1) listeners.push(found);
  }
  if (listeners.length === 0) return shadowed;
  const all = listeners.flat();
  const selectors = new Map(await hostNames.read(all.map((offer) => ({ ...offer, name: offer.path }))));
  // A file with a private key is often readable only by root.
  const secret = all.filter(({ path }) => !selectors.has(path));
  const names = [...new Set(secret.map(({ name }) => name))];
  const described = names.length === 0 ? undefined : await describe(names).catch(() => undefined);
  for (const { name, path } of secret) {
    const selector = described?.get(name);
    if (selector !== undefined) selectors.set(path, selector);
  }

  const byId = new Map<string, Shadowing>();
  for (const offers of listeners) {
    const owners = new Map<string, Offer>();
    let unreadable: Offer | undefined;
    for (const offer of offers) {
      const selector = selectors.get(offer.path);
      const id = offer.file?.id ?? offer.path;
      if (selector === undefined) {
        unreadable ??= offer;
        continue;
      }
      if (unreadable !== undefined && !byId.has(id))
        byId.set(id, unverified(`confetd can't read the certificate in ${unreadable.name}`));
      const { hosts, altNames = [], isRsa, fingerprint } = selector;
      // Any filter replaces the certificate's own names, even one that only excludes a name.
      const isFiltered = offer.filters.length > 0;
      for (const host of isFiltered ? offer.filters.filter((filter) => !filter.startsWith('!')) : hosts) {
        const key = `${isRsa} ${host.toLowerCase()}`;
        const owner = owners.get(key);
        // The names that a line excludes from its wildcard go to the next line with that wildcard.
        const isPartial = host.startsWith('*') && offer.filters.some((filter) => filter.startsWith('!'));
        if (owner === undefined && !isPartial) owners.set(key, offer);
        const isAskedFor = isFiltered || altNames.length === 0 || altNames.includes(host);
        if (owner !== undefined && isAskedFor && selectors.get(owner.path)?.fingerprint !== fingerprint)
          byId.set(id, { host, other: owner.name });
      }
    }
  }
  for (const dest of byId.size === 0 ? [] : dests) {
    const found = byId.get((await files.identify(dest))?.id ?? '');
    if (found !== undefined) shadowed.set(dest, found);
  }
  return shadowed;
}

function unverified(cause: string): Shadowing {
  return { detail: `another certificate may come first for its host names, and ${cause}` };
}

/** A directory stands for its files, in the order of their names. Leaves out a file that doesn't exist. */
async function expand(offer: Offer, files: OsFiles): Promise<readonly (Offer & LoadedCertificate)[]> {
  const file = await files.identify(offer.path);
  if (file === undefined) return (await isDenied(files.status(offer.path))) ? [{ ...offer, file }] : [];
  if (!file.isDirectory) return [{ ...offer, file }];
  const listing = files.list(offer.path);
  if (await isDenied(listing)) return [{ ...offer, file }];
  const names = (await listing).filter((name) => !SKIPPED.test(name)).sort();
  const found = await mapConcurrently(names, STAT_CONCURRENCY, async (name) => {
    const path = joinPath(offer.path, name);
    return { ...offer, name: joinPath(offer.name, name), path, file: await files.identify(path) };
  });
  return found.filter((one) => one.file?.isDirectory === false);
}

function isDenied(access: Promise<unknown>): Promise<boolean> {
  return access.then(
    () => false,
    (error: unknown) => systemCode(error) === 'EACCES',
  );
}
