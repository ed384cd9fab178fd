// What a reload of HAProxy doesn't change: it keeps the sockets that are open, and up to 3.0 the variables that are set.
import { hash } from 'node:crypto';
import { dirname } from 'node:path';
import { parseAssignments } from '../../check/environment-file.js';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.js';
import type { FileChange } from '../../types.js';
import type { Analysis, StartupSettings } from '../driver.js';
import { type Configuration, joinPath } from './configuration/configuration.js';
import { findDirectives, type Source } from './configuration/document.js';
import { expand, findListeners, type UnixListener, variablesOf } from './configuration/listeners.js';
import { tokenize, type Variables } from './configuration/tokenizer.js';

const MAX_PROC_BYTES = 1 << 20;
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

/** `Processes.start` won't do, because it hides a process with mounts of its own, which Debian's unit gives the master. */
async function readProc({ pid }: ProcessInfo, name: string, { files }: OperatingSystem): Promise<string> {
  return (await files.read(`/proc/${pid}/${name}`, MAX_PROC_BYTES).catch(() => undefined))?.text ?? '';
}

/** HAProxy sets the mode, owner and group of a Unix socket only when it creates it. An entry is `SETTING=VALUE`. */
export async function keptPermissions(
  { before, after, invocation }: Configuration,
  variables: Variables,
  master: ProcessInfo,
  os: OperatingSystem,
): Promise<FindKept> {
  const status = await readProc(master, 'status', os);
  const own = (name: string) => new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)?.[1];
  const umask = Number.parseInt(own('Umask') ?? '22', 8);
  const oldSockets = new Map(findListeners(before, variables).unix.map((socket) => [socket.path, socket]));
  const unknown = after.filter(({ change }) => change && change.before === undefined && !change.isNew);
  const settings: { name: string; dests: readonly string[]; before: string; after: string }[] = [];
  for (const socket of findListeners(after, variables).unix) {
    const old = oldSockets.get(socket.path);
    if (old === undefined && !unknown.some(({ path }) => path === socket.source.path)) continue;
    const path = `${invocation.root}${joinPath(invocation.directory, socket.path)}`;
    const [file, parent] = await Promise.all([os.files.identify(path), os.files.identify(dirname(path))]);
    const current = { mode: file?.mode, owner: file?.uid, group: file?.gid };
    const group = parent !== undefined && parent.mode & SET_GROUP_ID ? parent.gid : own('Gid');
    const defaults = { mode: 0o777 & ~umask, owner: own('Uid'), group };
    const [previous, stated] = [old && (await permissionsOf(old, os)), await permissionsOf(socket, os)];
    for (const key of ['mode', 'owner', 'group'] as const) {
      const wanted = stated[key] ?? defaults[key];
      if (file !== undefined && `${current[key]}` === `${wanted}`) continue;
      // Without the previous file, the socket shows what was loaded, but anybody may have set what the file leaves open.
      const shown = stated[key] === undefined ? wanted : (current[key] ?? wanted);
      const was = previous === undefined ? shown : (previous[key] ?? defaults[key]);
      const dests = [socket.source.path, (old ?? socket).source.path];
      settings.push({
        name: `the ${key} of ${socket.path}`,
        dests,
        before: idOf(`${was}`),
        after: idOf(`${wanted}`),
      });
    }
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

/** Those that the files state. An account that confetd can't look up stays a name. */
async function permissionsOf({ permissions }: UnixListener, { accounts }: OperatingSystem) {
  const { mode = '0', uid, gid, user, group } = permissions;
  return {
    mode: Number.parseInt(mode, 8) || undefined,
    owner: user === undefined ? uid : ((await accounts.user(user).catch(() => undefined))?.uid ?? user),
    group: group === undefined ? gid : ((await accounts.group(group).catch(() => undefined)) ?? group),
  };
}

/**
 * The variables of a master that passes on to the next reload what its files have set, as it does up to 3.0. Such a
 * master shows them in /proc, along with those that HAProxy sets itself.
 */
export async function inheritedVariables(
  master: ProcessInfo,
  os: OperatingSystem,
): Promise<Variables | undefined> {
  const environment = await readProc(master, 'environ', os);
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
  { before, after }: Configuration,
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
  { before, after }: Configuration,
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
