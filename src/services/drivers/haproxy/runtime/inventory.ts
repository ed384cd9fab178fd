import { basename, isAbsolute } from 'node:path';
import { mapConcurrently } from '../../../../lib/index.ts';
import type { FileIdentity, OsFiles } from '../../../os/operating-system.ts';
import { type HaproxyConfiguration, joinPath, STAT_CONCURRENCY } from '../configuration/configuration.ts';
import { baseDirectories, type Certificate, findCertificates } from '../configuration/paths.ts';
import type { LoadedCertificate } from './certificates.ts';
import type { CommandSocket } from './command-socket.ts';

/** For each kind of file, the command that lists them and the pattern of a name in its response. */
const LISTINGS = {
  map: { command: ['show', 'map'], name: /^\d+ \((.+)\) pattern loaded from file '(?:opt@|file@)?\1'/gm },
  acl: { command: ['show', 'acl'], name: /^\d+ \((.+)\) pattern loaded from file '(?:opt@|file@)?\1'/gm },
  certificate: { command: ['show', 'ssl', 'cert'], name: /^([^#].*)$/gm },
  ca: { command: ['show', 'ssl', 'ca-file'], name: /^([^#@].*) - \d+ certificate\(s\)$/gm },
} as const;

type Kind = keyof typeof LISTINGS;

interface InventoryDeps {
  readonly socket: CommandSocket;
  readonly files: OsFiles;
  readonly configuration: HaproxyConfiguration;
  readonly signal: AbortSignal;
}

/** A file that HAProxy has loaded, under one of its names. */
export type LoadedFile = LoadedCertificate & Pick<Certificate, 'stated'>;

/**
 * The files that a running HAProxy has loaded, for the duration of one plan. HAProxy knows a file by its spelling in
 * the configuration or by an alias, and keeps a separate copy for each name.
 */
export class Inventory {
  readonly #deps: InventoryDeps;
  readonly #files = new Map<Kind, readonly LoadedFile[]>();
  readonly #directories: readonly string[];

  constructor(deps: InventoryDeps) {
    this.#deps = deps;
    this.#directories = baseDirectories(deps.configuration);
  }

  /** All files of a kind. A map that an ACL uses (`-M`) is listed as both. */
  async all(kind: Kind): Promise<readonly LoadedFile[]> {
    const known = this.#files.get(kind);
    if (known !== undefined) return known;
    const { files, configuration } = this.#deps;
    const names = await this.#names(kind);
    const declared =
      kind === 'certificate' ? (await findCertificates(configuration, files)).certificates : [];
    const stated = new Map(declared.filter((one) => one.stated).map((one) => [one.name, one]));
    const found = await mapConcurrently(names, STAT_CONCURRENCY, async (name) => {
      const certificate = stated.get(name);
      return certificate
        ? { ...certificate, file: await files.identify(certificate.path) }
        : this.#locate(name);
    });
    this.#files.set(kind, found);
    return found;
  }

  /** The copies of the file at `dest`. Throws if there is a name that may mean it, but that confetd can't resolve. */
  async copiesOf(kind: Kind, dest: string, identity: FileIdentity): Promise<readonly LoadedFile[]> {
    const all = await this.all(kind);
    const lost = all.find(
      ({ name, file }) => file === undefined && (name.startsWith('@') || basename(name) === basename(dest)),
    );
    if (lost !== undefined)
      throw new Error(`HAProxy has loaded ${lost.name}, which confetd can't find and which may be ${dest}`);
    return all.filter(({ file }) => file?.id === identity.id);
  }

  async #names(kind: Kind): Promise<readonly string[]> {
    const { socket, signal } = this.#deps;
    const { command, name } = LISTINGS[kind];
    const response = await socket.send([command], signal);
    if (response.startsWith('# transaction'))
      throw new Error(`\`${command.join(' ')}\` shows a transaction that hasn't been committed`);
    if (!response.startsWith('# '))
      throw new Error(`\`${command.join(' ')}\` failed, so the socket may lack \`level admin\``);
    return [...response.matchAll(name)].map(([, found = '']) => found).filter((found) => found.trim());
  }

  /** A relative name that leads to different files from different directories counts as not found. */
  async #locate(name: string): Promise<LoadedFile> {
    const { files, configuration } = this.#deps;
    const found: LoadedFile[] = [];
    const directories = this.#directories;
    for (const directory of isAbsolute(name) ? [''] : directories) {
      const path = `${configuration.invocation.root}${joinPath(directory, name)}`;
      const file = await files.identify(path);
      if (file !== undefined && found[0]?.file?.id !== file.id) found.push({ name, path, file });
    }
    return (found.length === 1 ? found[0] : undefined) ?? { name, path: name, file: undefined };
  }
}
