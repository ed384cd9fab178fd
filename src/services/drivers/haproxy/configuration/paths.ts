// Where the files are that a configuration names: `default-path`, `crt-base`, crt-lists and `crt-store`.
import { dirname } from 'node:path';
import { argumentOf, decode } from '../../../../lib/syntax/index.ts';
import type { OsFiles } from '../../../os/operating-system.ts';
import { type HaproxyConfiguration, joinPath, readDataFile } from './configuration.ts';
import { describeStatement, findDirectives, nameOf, type Section, type Source } from './document.ts';

/** Settings whose effect can't be followed if they are conditional or have a variable. */
const SETTINGS = ['default-path', 'crt-base', 'key-base', 'ssl-load-extra-files', 'ssl-load-extra-del-ext'];
/** The options of `load` and crt-lists that name further files, or let HAProxy replace a certificate by itself. */
const EXTRA_OPTIONS = ['ocsp', 'issuer', 'sctl', 'acme'];

/** A certificate that the configuration names. Paths are those at which confetd finds the files. */
export interface Certificate {
  /** What HAProxy calls it. */
  readonly name: string;
  /** A file. After `crt`, it may also be a directory, or the common beginning of a bundle. */
  readonly path: string;
  /** Set if the configuration states all files of the certificate, so that HAProxy looks for none beside it. */
  readonly stated?: { readonly key: string | undefined; readonly hasExtraFiles: boolean };
}

/** A certificate that is offered to clients. `filters` are the host names after it in a crt-list. */
export interface Offer extends Pick<Certificate, 'name' | 'path'> {
  readonly filters: readonly string[];
}

/** The directories that relative names refer to: one, unless `default-path` changes between sections. */
export function baseDirectories(configuration: HaproxyConfiguration): readonly string[] {
  const directories = [...sectionDirectories(configuration)]
    .filter(([{ kind }]) => kind !== '' && kind !== 'global')
    .map(([, directory]) => directory);
  return directories.length === 0 ? [configuration.invocation.directory] : [...new Set(directories)];
}

/** A `default-path` lasts until the next one. With `config` and `parent`, each later file has its own directory. */
function sectionDirectories({ after, invocation }: HaproxyConfiguration): ReadonlyMap<Section, string> {
  const directories = new Map<Section, string>();
  let setting: readonly string[] = [];
  for (const { name, document } of after) {
    const resolve = ([, mode, origin = '']: readonly string[]): string => {
      if (mode === 'config') return dirname(name);
      if (mode === 'parent') return joinPath(dirname(name), '..');
      return mode === 'origin' ? joinPath(invocation.directory, decode(origin)) : invocation.directory;
    };
    let directory = resolve(setting);
    for (const section of document.sections) {
      if (section.kind === 'global') {
        setting = section.directives.findLast(({ words }) => words[0] === 'default-path')?.words ?? setting;
        directory = resolve(setting);
      }
      directories.set(section, directory);
    }
  }
  return directories;
}

/** Names a line that hides from confetd where HAProxy finds its files. */
export function findUncertainPath(sources: readonly Source[]): string | undefined {
  const found = findDirectives(sources, [...SETTINGS, 'load', 'ssl-f-use']).find(
    ({ line, isConditional }) => isConditional || line.hasVariables,
  );
  return found && `${describeStatement(found)} depends on a condition or a variable`;
}

interface NamedCertificates {
  /** Those of `bind` and `server` lines, their crt-lists, `crt-store` and `ssl-f-use`. */
  readonly certificates: readonly Certificate[];
  /** Those of each `bind` line, and those of the `ssl-f-use` lines of each frontend, in HAProxy's order. */
  readonly offers: readonly (readonly Offer[])[];
}

/** Rejects if a crt-list can't be read. */
export async function findCertificates(
  configuration: HaproxyConfiguration,
  files: Pick<OsFiles, 'read'>,
): Promise<NamedCertificates> {
  const { after, invocation } = configuration;
  const directories = sectionDirectories(configuration);
  const certificates: Certificate[] = [];
  const global = { 'crt-base': '', 'key-base': '' };
  const stores = new Map<Section, typeof global>();
  const lists = new Map<string, readonly CrtListLine[]>();
  const listeners = new Map<object, Offer[]>();
  const keywords = ['crt-base', 'key-base', 'load', 'ssl-f-use', 'bind', 'default-server'];
  for (const { section, line, isConditional } of findDirectives(after, keywords)) {
    const words = line.words.map(decode);
    const [keyword] = words;
    const pathOf = (name: string): string =>
      `${invocation.root}${joinPath(directories.get(section) ?? '', name)}`;
    const state = (options: readonly string[], keyBase: string): NonNullable<Certificate['stated']> => {
      const key = argumentOf(options, 'key');
      return {
        key: key === undefined ? undefined : pathOf(joinPath(keyBase, key)),
        hasExtraFiles: EXTRA_OPTIONS.some((option) => options.includes(option)),
      };
    };
    /** Outside of a store, `key-base` doesn't apply. */
    const add = (crt: string, options: readonly string[] = []): void => {
      // A name with `@` refers to a store.
      if (crt.startsWith('@') || crt.includes('$')) return;
      const name = joinPath(global['crt-base'], crt);
      const stated = state(options, '');
      const isStated = stated.key !== undefined || stated.hasExtraFiles;
      certificates.push({ name, path: pathOf(name), ...(isStated && { stated }) });
    };

    const offer = (crt: string, filters: readonly string[] = []): void => {
      if (isConditional || keyword === 'default-server') return;
      const listener = keyword === 'bind' ? line : section;
      const name = crt.startsWith('@') ? crt : joinPath(global['crt-base'], crt);
      const offers = listeners.getOrInsert(listener, []);
      // HAProxy reads `ssl-f-use` lines from last to first.
      offers[keyword === 'ssl-f-use' ? 'unshift' : 'push']({ name, path: pathOf(name), filters });
    };

    const bases = section.kind === 'crt-store' ? (stores.get(section) ?? { ...global }) : global;
    stores.set(section, bases);
    if (keyword === 'crt-base' || keyword === 'key-base') bases[keyword] = words[1] ?? '';
    else if (keyword === 'load' && section.kind === 'crt-store') {
      const crt = argumentOf(words, 'crt') ?? '';
      const [store, alias] = [decode(nameOf(section)), argumentOf(words, 'alias')];
      certificates.push({
        name:
          store === '' && alias === undefined
            ? joinPath(global['crt-base'], crt)
            : `@${store}/${alias ?? crt}`,
        path: pathOf(joinPath(bases['crt-base'], crt)),
        stated: state(words, bases['key-base']),
      });
    } else if (keyword === 'ssl-f-use') {
      add(argumentOf(words, 'crt') ?? '', words);
      offer(argumentOf(words, 'crt') ?? '');
    } else {
      for (const [at, word] of words.entries()) {
        const value = words[at + 1] ?? '';
        if (word === 'crt' && !isConditional) add(value);
        if (word === 'crt' || word === 'default-crt') offer(value);
        if (word !== 'crt-list') continue;
        if (!lists.has(pathOf(value))) {
          const text = await readDataFile(pathOf(value), files);
          if (text === undefined && !isConditional)
            throw new Error(`confetd can't find the crt-list ${value}`);
          const lines = [...parseCrtList(text ?? '')];
          lists.set(pathOf(value), lines);
          for (const { crt, options } of lines) add(crt, options);
        }
        for (const { crt, filters } of lists.get(pathOf(value)) ?? []) offer(crt, filters);
      }
    }
  }
  const stored = new Map(certificates.flatMap(({ name, path, stated }) => (stated ? [[name, path]] : [])));
  const locate = (offer: Offer): Offer => ({ ...offer, path: stored.get(offer.name) ?? offer.path });
  return { certificates, offers: [...listeners.values()].map((offers) => offers.map(locate)) };
}

interface CrtListLine {
  readonly crt: string;
  readonly options: readonly string[];
  readonly filters: readonly string[];
}

/** Each line of a crt-list is `FILE [OPTIONS] HOSTS`, in which the brackets are literal. */
function* parseCrtList(text: string): Generator<CrtListLine> {
  for (const line of text.split('\n')) {
    const [, crt, options = '', hosts = ''] = /^\s*([^\s#[][^\s[]*)\s*(?:\[([^\]]*)\])?(.*)/.exec(line) ?? [];
    if (crt !== undefined) yield { crt, options: options.split(/\s+/), filters: hosts.match(/\S+/g) ?? [] };
  }
}

/** The files that HAProxy looks for beside a certificate whose files aren't stated. */
export interface Siblings {
  /** The path of the one with a suffix such as `.ocsp`. */
  pathOf(certificate: string, suffix: string): string;
  /** Whether it takes the key from the one with `.key` if the certificate's file has none. */
  readonly hasKey: boolean;
}

export function findSiblings(sources: readonly Source[]): Siblings {
  const dropsExtension = findDirectives(sources, ['ssl-load-extra-del-ext']).length > 0;
  const kinds = findDirectives(sources, ['ssl-load-extra-files']).at(-1)?.line.words ?? ['all'];
  return {
    pathOf: (certificate, suffix) =>
      `${dropsExtension ? certificate.replace(/\.crt$/, '') : certificate}${suffix}`,
    hasKey: kinds.includes('all') || kinds.includes('key'),
  };
}
