// Which certificates HAProxy presents for which host names. Only the filters of a crt-list state names. Any other
// certificate serves the names that it has, and an ACL on the host doesn't say that those requests come over TLS.
import { normalize } from 'node:path';
import type { OperatingSystem, OsFiles } from '../../../os/operating-system.ts';
import type { FileChange } from '../../../types.ts';
import { HOST_NAME, type Site } from '../../served-names.ts';
import type { HaproxyConfiguration } from './configuration.ts';
import { findDirectives } from './document.ts';
import { findCertificates, findSiblings, findUncertainPath } from './paths.ts';

const OFFERS_PER_SLICE = 200;
const NAMING_CERTIFICATES = ['bind', 'crt-base', 'default-path', 'load'];

/** Whether the `changed` files are known to leave the sites as they are, as a new server or an entry of a map does. */
export function keepsSites({ before, after }: HaproxyConfiguration, changed: readonly FileChange[]): boolean {
  const sources = new Set(after.map(({ change }) => change));
  const [old, next] = [before, after].map((files) =>
    JSON.stringify(findDirectives(files, NAMING_CERTIFICATES).map(({ line }) => line.words)),
  );
  return old === next && changed.every((file) => sources.has(file) || file.role === 'map');
}

/** The sites before or after the `changed` files. Rejects if a crt-list can't be read. */
export async function findSites(
  configuration: HaproxyConfiguration,
  version: 'before' | 'after',
  changed: readonly FileChange[],
  { files, clock }: Pick<OperatingSystem, 'files' | 'clock'>,
): Promise<readonly Site[]> {
  const sources = configuration[version];
  const hasList = findDirectives(sources, ['bind']).some(({ line }) => line.words.includes('crt-list'));
  if (!hasList || findUncertainPath(sources) !== undefined) return [];
  // Links and mounts give a file several paths. One that doesn't exist yet has only its own.
  const identify = async (path: string): Promise<string> =>
    (await files.status(path).catch(() => undefined))?.id ?? normalize(path);
  const byId = new Map<string, FileChange>();
  for (const file of changed) byId.set(await identify(file.dest), file);
  const locate = async (path: string): Promise<string> =>
    byId.get(await identify(path))?.dest ?? normalize(path);

  const dests = sources.flatMap(({ change }) => change?.dest ?? []);
  const lists: string[] = [];
  const read: OsFiles['read'] = async (path, maxBytes) => {
    const change = byId.get(await identify(path));
    if (change === undefined) return files.read(path, maxBytes);
    lists.push(change.dest);
    return { text: change[version]?.toString() ?? '', changedMs: 0, untrustedUid: undefined };
  };
  const siblings = findSiblings(sources);
  const sites: Site[] = [];
  for (const offers of (await findCertificates({ ...configuration, after: sources }, { read })).offers) {
    const stated = new Set(offers.flatMap(({ filters }) => filters.map((name) => name.toLowerCase())));
    for (const { path, filters } of offers) {
      if (sites.length % OFFERS_PER_SLICE === OFFERS_PER_SLICE - 1) await clock.yield();
      const own = filters.map((name) => name.toLowerCase());
      const names = own.filter((name) => HOST_NAME.test(name));
      const serves = (name: string): boolean =>
        !stated.has(name) && !own.includes(`!${name}`) && names.includes(name.replace(/^[^.]+\./, '*.'));
      sites.push({
        certificate: await locate(path),
        key: normalize(siblings.pathOf(path, '.key')),
        names,
        serves: names.some((name) => name.startsWith('*.')) ? serves : undefined,
        hasUnknownNames: names.length === 0 || own.includes('*'),
        dests: lists.length > 0 ? lists : dests,
      });
    }
  }
  return sites;
}
