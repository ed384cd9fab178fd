import { basename, dirname, isAbsolute } from 'node:path';
import { mapConcurrently, messageOf, runInSlices, systemCode } from '../../../../lib/index.ts';
import type { FileIdentity, OperatingSystem, OsFiles } from '../../../os/operating-system.ts';
import type { FileChange } from '../../../types.ts';
import { type Document, looksLikeConfiguration, parseDocument, type Source } from './document.ts';

export const STAT_CONCURRENCY = 16;
const MAX_FILES = 20_000;
/** For all unchanged files together, and for each map or crt-list. Another account may have chosen the files. */
const MAX_BYTES = 64 << 20;

/** The roles of the recipe haproxy.toml whose files are never a configuration. */
const DATA_ROLES: ReadonlySet<string | undefined> = new Set(['map', 'acl', 'certificate']);

const hasDataRole = ({ role }: FileChange): boolean => DATA_ROLES.has(role);

/** How HAProxy is started. */
export interface HaproxyInvocation {
  /** The files and directories of its command line. */
  readonly files: readonly string[];
  /** Whether `files` are those of a running process. Otherwise, there may be more. */
  readonly isRunning: boolean;
  /** Where confetd finds HAProxy's root directory: '' unless that has other mounts. */
  readonly root: string;
  /** Its working directory, as it sees it. */
  readonly directory: string;
  /** See `Options`. */
  readonly rejectsWarnings: boolean;
  readonly pidFile: string | undefined;
}

export interface ConfigurationFile extends Source {
  /** Its path as HAProxy sees it. `path` is the destination instead if the file has changed. */
  readonly name: string;
  readonly change: FileChange | undefined;
  /** Whether HAProxy may not read the file at all: see `HaproxyConfiguration.problem`. */
  readonly isAssumed?: boolean;
}

/** HAProxy's configuration files before and after a change, in the order in which it reads them. */
export interface HaproxyConfiguration {
  readonly invocation: HaproxyInvocation;
  readonly before: readonly ConfigurationFile[];
  readonly after: readonly ConfigurationFile[];
  /** Says why, if files may be missing. Changed files that look like a configuration are then taken for one. */
  readonly problem: string | undefined;
}

interface Entry {
  readonly name: string;
  readonly identity?: FileIdentity | undefined;
  readonly change: FileChange | undefined;
}

interface CachedFile {
  /** Undefined if the content came from a change. */
  readonly version: string | undefined;
  readonly document: Document;
  /** What that change has replaced. A change is read once for its prediction, and again when it is applied. */
  readonly earlier?: Document | undefined;
}

/** Doesn't normalize, because `..` may follow a link. */
export function joinPath(directory: string, name: string): string {
  return isAbsolute(name) || directory === '' ? name : `${directory.replace(/\/$/, '')}/${name}`;
}

/** Reads a map or a crt-list. Resolves with undefined if there is no such file. Errors name the file. */
export async function readDataFile(path: string, files: Pick<OsFiles, 'read'>): Promise<string | undefined> {
  try {
    return (await files.read(path, MAX_BYTES))?.text;
  } catch (error) {
    throw new Error(describeUnreadable(path, error), { cause: error });
  }
}

/** Names a file that the running HAProxy reads, but that is missing from `configuration`. */
export function findUnreadFile({ invocation, problem }: HaproxyConfiguration): string | undefined {
  return invocation.isRunning ? problem : undefined;
}

function describeUnreadable(name: string, error: unknown): string {
  return `confetd can't read ${name}: ${messageOf(error)}`;
}

/** `expand` finds nothing in a directory that confetd may not read, whereas `list` rejects. */
async function listDirectory(directory: string, files: OsFiles): Promise<readonly string[]> {
  const paths = await files.expand(`${directory}/*.cfg`);
  if (paths.length === 0)
    await files.list(directory).catch((error: unknown) => {
      if (systemCode(error) === 'EACCES') throw error;
    });
  return paths.map((path) => basename(path));
}

/** Reads the configuration of one HAProxy, and keeps it, so that the next call parses only what has changed. */
export class ConfigurationReader {
  readonly #os: Pick<OperatingSystem, 'files' | 'clock'>;
  /** By name, the files of the last call. */
  #cache: ReadonlyMap<string, CachedFile> = new Map();

  constructor(os: Pick<OperatingSystem, 'files' | 'clock'>) {
    this.#os = os;
  }

  /** The contents in `changes` take the place of those on disk. */
  async read(invocation: HaproxyInvocation, changes: readonly FileChange[]): Promise<HaproxyConfiguration> {
    const candidates = changes.filter((change) => !hasDataRole(change));
    const problems: string[] = [];
    if (!invocation.isRunning) problems.push("confetd can't tell which files HAProxy reads");
    const entries = await this.#list(invocation, candidates, problems);
    const cache = new Map<string, CachedFile>();
    const before: ConfigurationFile[] = [];
    const after: ConfigurationFile[] = [];
    const addChanged = async (name: string, change: FileChange, isCertain: boolean): Promise<void> => {
      let earlier: Document | undefined;
      for (const [list, content] of [[before, change.before] as const, [after, change.after] as const]) {
        if (content === undefined) continue;
        const document = await this.#parse(name, content, earlier);
        if (!isCertain && !looksLikeConfiguration(document)) continue;
        list.push({ path: change.dest, name, document, change, isAssumed: !isCertain });
        cache.set(name, { version: undefined, document, earlier });
        earlier = document;
      }
    };

    let remainingBytes = MAX_BYTES;
    for (const { name, identity, change } of entries) {
      if (change !== undefined) {
        await addChanged(name, change, true);
        continue;
      }
      try {
        const document = await this.#readFile(name, invocation, identity, remainingBytes);
        remainingBytes -= document.content.length;
        const file = { path: name, name, document, change };
        cache.set(name, { version: identity?.version, document });
        before.push(file);
        after.push(file);
      } catch (error) {
        problems.push(describeUnreadable(name, error));
      }
    }
    if (problems.length > 0) {
      const listed = new Set(entries.map(({ change }) => change));
      for (const change of candidates) if (!listed.has(change)) await addChanged(change.dest, change, false);
    }
    this.#cache = cache;
    return { invocation, before, after, problem: problems[0] };
  }

  /** Expands directories, and finds the changed files among the result, whatever the spelling of their paths. */
  async #list(
    { files: given, root, directory }: HaproxyInvocation,
    changes: readonly FileChange[],
    problems: string[],
  ): Promise<readonly Entry[]> {
    const { files } = this.#os;
    const identify = (name: string) => files.identify(`${root}${name}`);
    const located = await mapConcurrently(changes, STAT_CONCURRENCY, async (change) => ({
      change,
      id: (await files.identify(change.dest))?.id,
      parentId: (await files.identify(dirname(change.dest)))?.id,
    }));
    const byId = new Map(
      located.flatMap(({ id, change }) => (id === undefined ? [] : [[id, change] as const])),
    );
    /** By name, the changed files in a directory. A new or removed one may not be on disk. */
    const changesIn = (parent: FileIdentity | undefined): ReadonlyMap<string, FileChange> =>
      new Map(
        located
          .filter(({ parentId }) => parentId !== undefined && parentId === parent?.id)
          .map(({ change }) => [basename(change.dest), change]),
      );

    const entries: Entry[] = [];
    for (const name of given.map((path) => joinPath(directory, path))) {
      const identity = await identify(name);
      if (identity?.isDirectory !== true) {
        const change =
          identity === undefined
            ? changesIn(await identify(dirname(name))).get(basename(name))
            : byId.get(identity.id);
        entries.push({ name, identity, change });
        continue;
      }
      const changed = changesIn(identity);
      const onDisk = await listDirectory(`${root}${name}`, files).catch((error: unknown) => {
        problems.push(describeUnreadable(name, error));
        return [];
      });
      const names = [...new Set([...onDisk, ...changed.keys()])]
        .filter((file) => file.endsWith('.cfg') && !file.startsWith('.'))
        .sort();
      if (entries.length + names.length > MAX_FILES) {
        problems.push(`with ${name}, HAProxy has more than ${MAX_FILES} configuration files`);
        break;
      }
      const found = await mapConcurrently(names, STAT_CONCURRENCY, async (file) => {
        const path = joinPath(name, file);
        const own = await identify(path);
        return { name: path, identity: own, change: changed.get(file) ?? byId.get(own?.id ?? '') };
      });
      entries.push(...found.filter((entry) => entry.identity?.isDirectory !== true));
    }
    return entries;
  }

  async #readFile(
    name: string,
    { root }: HaproxyInvocation,
    identity: FileIdentity | undefined,
    maxBytes: number,
  ): Promise<Document> {
    const cached = this.#cache.get(name);
    if (identity !== undefined && cached?.version === identity.version) return cached.document;
    const file = await this.#os.files.read(`${root}${name}`, Math.max(0, maxBytes));
    if (file === undefined) throw new Error('there is no such file');
    return this.#parse(name, Buffer.from(file.text));
  }

  async #parse(name: string, content: Buffer, similar?: Document): Promise<Document> {
    const { document, earlier } = this.#cache.get(name) ?? {};
    const previous = [document, earlier].find((one) => one?.content.equals(content)) ?? similar ?? document;
    return runInSlices(parseDocument(content, previous), this.#os.clock);
  }
}
