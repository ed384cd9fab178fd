// What a reload of HAProxy doesn't change: it keeps the sockets that are open, and up to 3.0 the variables that are set.
import { hash } from 'node:crypto';
import { dirname } from 'node:path';
import { tokenize, type Variables } from '../../../lib/syntax/index.ts';
import { parseAssignments } from '../../check/environment-file.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { readProcFile } from '../../process/proc-file.ts';
import type { FileChange } from '../../types.ts';
import type { Analysis, StartupSettings } from '../driver.ts';
import { type HaproxyConfiguration, joinPath } from './configuration/configuration.ts';
import { findDirectives, type Source } from './configuration/document.ts';
import { expand, findListeners, type UnixListener, variablesOf } from './configuration/listeners.ts';

/** The bit of a directory's mode that gives its group to new files. */
const SET_GROUP_ID = 0o2000;

/** Finds the settings of a file that a reload leaves as they were. `loaded` has the `entry` of each earlier result. */
type FindKept = (
  file: FileChange,
  base: 'before' | 'after',
  loaded: readonly string[],
) => readonly { readonly entry: string; readonly example: string }[];

export function compareWith(finders: readonly FindKept[]): Analysis['startupSettings'] {
  return (file, base, loaded): StartupSettings => {
    const kept = finders.flatMap((find) => find(file, base, loaded.split(' ')));
    return {
      state: kept.length > 0 ? 'different' : 'same',
      loaded: kept.map(({ entry }) => entry).join(' '),
      example: kept[0]?.example ?? '',
    };
  };
}

const idOf = (text: string): string => hash('sha256', text).slice(0, 16);

const PERMISSIONS = ['mode', 'owner', 'group'] as const;
type Permissions = Readonly<Record<(typeof PERMISSIONS)[number], number | string | undefined>>;

/** One permission of a socket, with the files that name the socket, and the IDs of its old and new value. */
interface SocketSetting {
  readonly name: string;
  readonly dests: readonly string[];
  readonly before: string;
  readonly after: string;
}

/** HAProxy sets the mode, owner and group of a Unix socket only when it creates it. An entry is `SETTING=VALUE`. */
export async function keptPermissions(
  { before, after, invocation }: HaproxyConfiguration,
  variables: Variables,
  master: ProcessInfo,
  os: OperatingSystem,
): Promise<FindKept> {
  const masterStatus = await readProcFile(master, 'status', os);
  const oldSockets = new Map(findListeners(before, variables).unix.map((socket) => [socket.path, socket]));
  const unknown = after.filter(({ change }) => change && change.before === undefined && !change.isNew);
  const settings: SocketSetting[] = [];
  for (const socket of findListeners(after, variables).unix) {
    const old = oldSockets.get(socket.path);
    if (old === undefined && !unknown.some(({ path }) => path === socket.source.path)) continue;
    const path = `${invocation.root}${joinPath(invocation.directory, socket.path)}`;
    const defaults = await defaultPermissions(dirname(path), masterStatus, os);
    settings.push(...(await unmetSettings(socket, old, { path, defaults }, os)));
  }
  // With `unix-bind` or a variable, a global section decides on the sockets of other files.
  const globals = after.filter(({ document }) => document.sections.some(({ kind }) => kind === 'global'));
  return ({ dest }, base, loaded) =>
    settings.flatMap((setting) => {
      const isOwn = setting.dests.includes(dest) || globals.some(({ path }) => path === dest);
      const prefix = `${idOf(setting.name)}=`;
      const entry = loaded.find((one) => one.startsWith(prefix)) ?? prefix + setting[isOwn ? base : 'after'];
      return entry === prefix + setting.after ? [] : { entry, example: setting.name };
    });
}

/** The permissions that the socket at `path` should have and doesn't. `old` is undefined if the previous file isn't known. */
async function unmetSettings(
  socket: UnixListener,
  old: UnixListener | undefined,
  { path, defaults }: { readonly path: string; readonly defaults: Permissions },
  os: OperatingSystem,
): Promise<readonly SocketSetting[]> {
  const onDisk = await permissionsOnDisk(path, os);
  const stated = await statedPermissions(socket, os);
  const statedBefore = old && (await statedPermissions(old, os));
  return PERMISSIONS.flatMap((key) => {
    const after = stated[key] ?? defaults[key];
    if (onDisk !== undefined && `${onDisk[key]}` === `${after}`) return [];
    // Without the previous file, the socket shows what was loaded, but anybody may have set what the file leaves open.
    const guessed = stated[key] === undefined ? after : (onDisk?.[key] ?? after);
    const before = statedBefore === undefined ? guessed : (statedBefore[key] ?? defaults[key]);
    const dests = [socket.source.path, (old ?? socket).source.path];
    return {
      name: `the ${key} of ${socket.path}`,
      dests,
      before: idOf(`${before}`),
      after: idOf(`${after}`),
    };
  });
}

async function permissionsOnDisk(path: string, { files }: OperatingSystem): Promise<Permissions | undefined> {
  const file = await files.identify(path);
  return file && { mode: file.mode, owner: file.uid, group: file.gid };
}

/** The permissions of a new socket in a directory, if the configuration states none. `status` is the master's /proc/PID/status. */
async function defaultPermissions(
  directory: string,
  status: string,
  os: OperatingSystem,
): Promise<Permissions> {
  const field = (name: string) => new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)?.[1];
  const parent = await os.files.identify(directory);
  return {
    mode: 0o777 & ~Number.parseInt(field('Umask') ?? '22', 8),
    owner: field('Uid'),
    group: parent !== undefined && parent.mode & SET_GROUP_ID ? parent.gid : field('Gid'),
  };
}

/** An account that confetd can't look up stays a name. */
async function statedPermissions(
  { permissions }: UnixListener,
  { accounts }: OperatingSystem,
): Promise<Permissions> {
  const { mode = '0', uid, gid, user, group } = permissions;
  return {
    mode: Number.parseInt(mode, 8) || undefined,
    owner: user === undefined ? uid : ((await accounts.user(user).catch(() => undefined))?.uid ?? user),
    group: group === undefined ? gid : ((await accounts.group(group).catch(() => undefined)) ?? group),
  };
}

/**
 * The variables of a master that passes on to the next reload what its files have set, as it does up to 3.0. Such a
 * master shows them in /proc, along with those that HAProxy sets itself. Because they are set, a reload ignores the new
 * value of a `presetenv`, although it applies that of a `setenv` (HAProxy 2.6.12).
 */
export async function inheritedVariables(
  master: ProcessInfo,
  os: OperatingSystem,
): Promise<Variables | undefined> {
  const environment = await readProcFile(master, 'environ', os);
  const values = new Map(Object.entries(parseAssignments(environment.split('\0'))));
  return values.has('HAPROXY_CFGFILES') ? (name) => values.get(name) : undefined;
}

/** The variables whose `current` value is the one that these files give them, without using their own. */
export function findAssigned(sources: readonly Source[], current: Variables): readonly string[] {
  return findDirectives(sources, ['setenv', 'presetenv', 'unsetenv']).flatMap(({ line }) => {
    const [keyword, name = ''] = line.words;
    if (keyword === 'unsetenv') return line.words.slice(1).filter((unset) => current(unset) === undefined);
    const value = expand(line, (other) => (other === name ? undefined : asWords(current)(other))).words[2];
    return asWords(current)(name) === value ? name : [];
  });
}

/** The variables that earlier changes of the files have left, also those that an earlier confetd has found. */
export function findReported(
  { before, after }: HaproxyConfiguration,
  changes: readonly FileChange[],
): readonly string[] {
  const entries = new Set(changes.flatMap(({ notInEffect }) => notInEffect?.settings.split(' ') ?? []));
  if (entries.size === 0) return [];
  return findReads([...before, ...after]).flatMap(({ name }) => (entries.has(idOf(name)) ? name : []));
}

/** The words of a line are Latin-1. */
const asWords =
  (variables: Variables): Variables =>
  (name) => {
    const value = variables(name);
    return value && Buffer.from(value).toString('latin1');
  };

/**
 * Finds the variables that the new files read, and that have another value after a reload than after a start.
 * `assigned` are those that files have changed in this master, and `initial` has their values before that. An entry is
 * `NAME`.
 */
export function keptVariables(
  { before, after }: HaproxyConfiguration,
  assigned: ReadonlySet<string>,
  { inherited, initial }: Readonly<Record<'inherited' | 'initial', Variables>>,
): FindKept {
  const reloaded = variablesOf(after, asWords(inherited));
  const started = variablesOf(
    after,
    asWords((name) => (assigned.has(name) ? initial : inherited)(name)),
  );
  const differing = findReads(after).filter(({ name, isTest }) => {
    const [kept, fresh] = [reloaded(name), started(name)];
    return isTest ? (kept === undefined) !== (fresh === undefined) : kept !== fresh;
  });
  return ({ dest }, _base, loaded) => {
    if (differing.length === 0) return [];
    const old = before.filter(({ path }) => path === dest);
    const wasSet = new Set(findAssigned(old, inherited));
    const wasRead = new Set(findReads(old).map(({ name }) => name));
    // A variable that needs a restart concerns the file that has set it, or that begins to read it.
    const own = differing.filter(
      ({ name, dest: reader }) =>
        loaded.includes(idOf(name)) || wasSet.has(name) || (reader === dest && !wasRead.has(name)),
    );
    const names = new Set(own.map(({ name }) => name));
    return [...names].map((name) => ({ entry: idOf(name), example: `the variable ${name}` }));
  };
}

/** Finds `"$NAME"`, `env(NAME)`, and `defined(NAME)`, which `isTest` because it ignores the value. */
function findReads(sources: readonly Source[]) {
  const reads: { readonly name: string; readonly isTest: boolean; readonly dest: string }[] = [];
  for (const { path: dest, document } of sources)
    for (const { text, words, hasVariables } of document.sections.flatMap(({ lines }) => lines)) {
      if (hasVariables) tokenize(text, (name) => void reads.push({ name, isTest: false, dest }));
      if (!text.includes('(')) continue;
      for (const [, call, name = ''] of words.join(' ').matchAll(/\b(defined|env)\((\w+)\)/g))
        reads.push({ name, isTest: call === 'defined', dest });
    }
  return reads;
}
