import { basename, isAbsolute } from 'node:path';
import { mapConcurrently } from '../../../lib/index.js';
import type { Host, ProcessInfo } from '../host.js';
import type { CommandSocket } from './command-socket.js';

const STAT_CONCURRENCY = 16;

/** For each kind of file, the command that lists them and the pattern of a name in its response. */
const LISTINGS = {
  map: { command: ['show', 'map'], name: /^\d+ \((.+)\) pattern loaded from file '\1'/gm },
  acl: { command: ['show', 'acl'], name: /^\d+ \((.+)\) pattern loaded from file '\1'/gm },
  certificate: { command: ['show', 'ssl', 'cert'], name: /^([^#].*)$/gm },
  ca: { command: ['show', 'ssl', 'ca-file'], name: /^([^#@].*) - \d+ certificate\(s\)$/gm },
} as const;

type Kind = keyof typeof LISTINGS;

interface InventoryDeps {
  readonly socket: CommandSocket;
  readonly host: Pick<Host, 'files' | 'processes'>;
  readonly main: ProcessInfo;
  readonly signal: AbortSignal;
}

/**
 * The files that a running HAProxy has loaded, for the duration of one change. HAProxy knows a file by its spelling in
 * the configuration, and keeps a separate copy for each spelling.
 */
export class Inventory {
  readonly #deps: InventoryDeps;
  readonly #names = new Map<Kind, readonly string[]>();
  readonly #ids = new Map<string, string | undefined>();
  #directories: Promise<readonly [root: string, working: string]> | undefined;

  constructor(deps: InventoryDeps) {
    this.#deps = deps;
  }

  /** The names of all files of a kind. A map that an ACL uses (`-M`) is listed as both. */
  async names(kind: Kind): Promise<readonly string[]> {
    const known = this.#names.get(kind);
    if (known !== undefined) return known;
    const { socket, signal } = this.#deps;
    const { command, name } = LISTINGS[kind];
    const response = await socket.send([command], signal);
    if (response.startsWith('# transaction'))
      throw new Error(`\`${command.join(' ')}\` shows a transaction that hasn't been committed`);
    if (!response.startsWith('# '))
      throw new Error(`\`${command.join(' ')}\` failed, so the socket may lack \`level admin\``);
    const names = [...response.matchAll(name)].map(([, found = '']) => found).filter((found) => found.trim());
    this.#names.set(kind, names);
    return names;
  }

  /**
   * The names that, followed by `suffix`, lead to the file at `dest`. Throws if there is a name that may mean it but
   * leads nowhere, as with `default-path`.
   */
  async namesOf(kind: Kind, dest: string, suffix = ''): Promise<readonly string[]> {
    const id = (await this.#deps.host.files.identify(dest))?.id;
    if (id === undefined) return [];
    const names = await this.names(kind);
    const ids = await mapConcurrently(names, STAT_CONCURRENCY, (name) => this.#idOf(`${name}${suffix}`));
    const lost = names.find(
      (name, at) => ids[at] === undefined && basename(`${name}${suffix}`) === basename(dest),
    );
    if (lost !== undefined)
      throw new Error(`HAProxy has loaded ${lost}, which confetd can't find and which may be ${dest}`);
    return names.filter((_, at) => ids[at] === id);
  }

  /** Whether there is a file with this name. */
  async exists(name: string): Promise<boolean> {
    return (await this.#idOf(name)) !== undefined;
  }

  /** The path at which confetd finds what HAProxy calls `name`. It isn't normalized, because it may contain links. */
  async pathOf(name: string): Promise<string> {
    const { processes } = this.#deps.host;
    const { pid } = this.#deps.main;
    this.#directories ??= Promise.all([
      processes.hasOtherMounts(pid).then((hasOthers) => (hasOthers ? `/proc/${pid}/root` : '')),
      processes.workingDirectory(pid),
    ]);
    const [root, working] = await this.#directories;
    return isAbsolute(name) ? `${root}${name}` : `${root}${working}/${name}`;
  }

  async #idOf(name: string): Promise<string | undefined> {
    if (!this.#ids.has(name))
      this.#ids.set(name, (await this.#deps.host.files.identify(await this.pathOf(name)))?.id);
    return this.#ids.get(name);
  }
}
