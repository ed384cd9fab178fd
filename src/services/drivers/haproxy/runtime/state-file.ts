// With `load-server-state-from-file`, a reload restores the servers from a file that HAProxy never writes itself.
import { hash } from 'node:crypto';
import { messageOf, runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { decode, type Line, type Variables } from '../../../../lib/syntax/index.ts';
import type { OperatingSystem } from '../../../os/operating-system.ts';
import type { StepResult } from '../../../report/steps.ts';
import { findUnreadFile, type HaproxyConfiguration, joinPath } from '../configuration/configuration.ts';
import {
  type DeclaredServer,
  declaredBackends,
  declaredServers,
  settingOf,
} from '../configuration/declared-servers.ts';
import { describeStatement, findDirectives, type Source } from '../configuration/document.ts';
import { expand, variablesOf } from '../configuration/listeners.ts';
import { parseServerStates, type RunningServer } from './command-socket.ts';
import type { RuntimeConnection } from './connection.ts';
import {
  inheritsAddress,
  isSet,
  lineOfNewServer,
  lineOfUnchangedServer,
  outdatedSettings,
  runsAsDeclared,
} from './state-overrides.ts';

const MAX_STATE_BYTES = 64 << 20;
const SERVERS_PER_SLICE = 200;
/** A file without servers may consist of its version. */
const NO_SERVERS = /^\d?\s*$/;
const HEADER = /^\s*\d\n# be_id /;

export interface StateDeps {
  readonly configuration: HaproxyConfiguration;
  readonly environment: Variables;
  readonly os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly connect: () => Promise<RuntimeConnection>;
  readonly signal: AbortSignal;
}

/** The configuration that HAProxy runs with. */
export interface LoadedFiles {
  /** Empty if it isn't known. */
  readonly sources: readonly Source[];
  /** See `FileChange.isBeforeAssumed`. */
  readonly isAssumed: boolean;
}

/** By `BACKEND/SERVER`. */
type Servers = ReadonlyMap<string, DeclaredServer>;

interface Declarations {
  readonly servers: Servers;
  /** For each server, a text that changes with anything but its weight, which HAProxy compares itself. */
  readonly definitions: ReadonlyMap<string, string>;
  /** The backends that load no state. */
  readonly stateless: ReadonlySet<string>;
}

export function loadsState({ after }: HaproxyConfiguration): boolean {
  return findDirectives(after, ['load-server-state-from-file']).some(({ line }) => line.words[1] !== 'none');
}

/**
 * Writes the state of the unchanged servers to the state files. `owner` is the user of HAProxy's master, unless that is root
 * or confetd's own. Resolves with whether the whole state would have undone a change. For each file, `onSaved` gets a
 * function that removes the servers from it again, unless somebody else has written it since.
 */
export async function saveState(
  deps: StateDeps,
  loaded: LoadedFiles,
  owner: number | undefined,
  onSaved: (discard: () => Promise<void>) => void,
): Promise<boolean> {
  const { os, connect, signal } = deps;
  const { socket, recipient } = await connect();
  const response = await socket.run(['show servers state'], signal);
  const { header, lines, isPartial } = await runInSlices(selectState(response, deps, loaded), os.clock);
  for (const [path, backends] of findStateFiles(deps)) {
    // The path comes from a rendered file, so a file with any other content must not be overwritten.
    await readStateFile(path, os);
    signal.throwIfAborted();
    const text = [...header, ...backends.flatMap((backend) => lines.get(backend) ?? []), ''].join('\n');
    const options = { owner, onBehalfOf: recipient };
    await os.files.write(path, text, options);
    const saved = await os.files.identify(path);
    onSaved(async () => {
      if ((await os.files.identify(path))?.version !== saved?.version) return;
      // The version line stays, because with `zero-warning`, HAProxy refuses an empty file.
      await os.files.write(path, `${header[0]}\n`, options);
    });
  }
  return isPartial;
}

/** Returns a text that differs after a state file was written. */
export async function stateVersion(deps: StateDeps): Promise<string> {
  const paths = [...findStateFiles(deps).keys()];
  return (await Promise.all(paths.map(async (path) => (await deps.os.files.identify(path))?.version))).join();
}

/**
 * Corrects the servers after HAProxy has loaded a state that `saveState` hasn't written, as at a start. Resolves with
 * undefined if nothing differed from the configuration.
 * Misses the addresses of checks, and a saved "down" of a server that has gained `track`.
 */
export async function correctLoadedState(deps: StateDeps): Promise<StepResult | undefined> {
  const { configuration, environment, os, connect, signal } = deps;
  const all = await runInSlices(findServers(configuration.after, environment), os.clock);
  const servers = new Map([...all.servers].filter(([name]) => !all.stateless.has(name.split('/')[0] ?? '')));
  const saved = await readSavedStates(deps).catch(() => undefined);
  let result: StepResult | undefined;
  try {
    const [condition] = findDirectives(configuration.after, ['.if']);
    if (condition !== undefined)
      throw new Error(`${describeStatement(condition)} can only be evaluated by HAProxy`);
    const { socket } = await connect();
    const commands = findCorrections(servers, await socket.allServers(signal));
    if (commands.length > 0) {
      const responses = new Map<string, string>();
      for (const command of commands) responses.set(command, await socket.run([command], signal));
      const [left] = findCorrections(servers, await socket.allServers(signal));
      if (left !== undefined) throw new Error(`${left}: ${responses.get(left) || 'no effect'}`);
      result = { ok: true, text: `outdated values from its server state file: ${commands.length} corrected` };
    }
  } catch (error) {
    const text = `its servers may have outdated settings from its server state file, and confetd can't correct them (${messageOf(error)}): compare "show servers state" with the file`;
    if (saved === undefined || findCorrections(servers, saved).length > 0) return { ok: false, text };
  }
  const unread = findUnreadFile(configuration);
  if (unread !== undefined)
    return {
      ok: false,
      text: `its servers may have outdated settings from its server state file, and ${unread}`,
    };
  return findInheritedAddress(servers, saved ?? []) ?? result;
}

/** Such an address can't be corrected, because HAProxy may resolve names differently than confetd. */
function findInheritedAddress(servers: Servers, saved: readonly RunningServer[]): StepResult | undefined {
  const moved = saved.find((state) => {
    const server = servers.get(fullName(state));
    return server !== undefined && inheritsAddress(server, state);
  });
  if (moved === undefined) return undefined;
  const text = `${fullName(moved)} has the address of its previous host, from the server state file: give it "init-addr libc,last"`;
  return { ok: false, text };
}

/** Returns the commands that bring servers with these states to the configuration. */
function findCorrections(servers: Servers, states: readonly RunningServer[]): readonly string[] {
  return states.flatMap((state) => {
    const server = servers.get(fullName(state));
    const settings = server === undefined ? [] : outdatedSettings(server, state);
    return settings.map((setting) => `set server ${fullName(state)} ${setting}`);
  });
}

/** Divides the response to `show servers state` into its header and, by backend, the lines to save. */
function* selectState(
  response: string,
  { configuration, environment }: StateDeps,
  loaded: LoadedFiles,
): Sliced<{ header: readonly string[]; lines: ReadonlyMap<string, readonly string[]>; isPartial: boolean }> {
  const next = yield* findServers(configuration.after, environment);
  const old = yield* findServers(loaded.sources, environment);
  const states = yield* parseServerStates(response);
  const [version = '', names = '', ...rest] = response.split('\n');
  const columns = names.split(' ').slice(1);
  const lines = new Map<string, string[]>();
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  let isPartial = false;
  for (const [index, state] of states.entries()) {
    if (budget.consume(1)) yield;
    const name = fullName(state);
    const values = rest[index]?.split(' ') ?? [];
    if (values.length !== columns.length) throw new Error('incomplete response from HAProxy');
    const row = Object.fromEntries(columns.map((column, at) => [column, values[at]]));
    let line: string | undefined = lineOfUnchangedServer(row);
    const server = next.servers.get(name);
    if (server !== undefined && !next.stateless.has(state.backend)) {
      const isUnchanged =
        old.definitions.get(name) === next.definitions.get(name) &&
        runsAsDeclared(server, state, row) &&
        // Only the loaded files can tell whether the addresses of checks are current.
        !(loaded.isAssumed && (row.srv_check_addr !== '-' || row.srv_agent_port !== '0')) &&
        // HAProxy ends a drain if the weight rises from 0.
        !(state.isDrained && row.srv_iweight === '0');
      // A tracking server follows only changes of health, so a saved "down" could stay forever.
      const tracks = server.words.includes('track');
      isPartial ||= !isUnchanged || (tracks && state.health === 'down');
      // In a backend without a state, a runtime update removes and disables servers by maintenance.
      const previous = old.servers.get(name);
      const wasOut = previous === undefined || isSet(previous, 'disabled', 'enabled');
      if (!isUnchanged || tracks)
        line = old.stateless.has(state.backend) && wasOut ? undefined : lineOfNewServer(server, state, row);
    }
    const ofBackend = lines.getOrInsert(state.backend, []);
    if (line !== undefined) ofBackend.push(line);
  }
  return { header: [version, names], lines, isPartial };
}

function* findServers(sources: readonly Source[], environment: Variables): Sliced<Declarations> {
  const variables = variablesOf(sources, environment);
  // Only HAProxy knows which servers a condition selects.
  const conditions = findDirectives(sources, ['.if', '.elif']).map(({ line }) => line.words);
  const settings = conditions.length === 0 ? [] : findDirectives(sources, ['setenv', 'presetenv']);
  const context = hash('sha256', JSON.stringify([conditions, settings.map(({ line }) => line.words)]));
  const servers = new Map<string, DeclaredServer>();
  const definitions = new Map<string, string>();
  const stateless = new Set<string>();
  const budget = new SliceBudget(SERVERS_PER_SLICE);
  for (const backend of declaredBackends(sources)) {
    if ((settingOf(backend, 'load-server-state-from-file')?.words[1] ?? 'none') === 'none')
      stateless.add(backend.name);
    for (const server of declaredServers(backend, variables)) {
      const name = `${backend.name}/${server.name}`;
      const words = server.words.filter((word, at, all) => word !== 'weight' && all[at - 1] !== 'weight');
      servers.set(name, server);
      definitions.set(name, [definitions.get(name) ?? context, server.endpoint, ...words].join(' '));
      if (budget.consume(1)) yield;
    }
  }
  return { servers, definitions, stateless };
}

function fullName({ backend, name }: RunningServer): string {
  return `${backend}/${name}`;
}

/** The paths of the state files, each with the backends that load it. Throws if it isn't certain which they are. */
function findStateFiles({ configuration, environment }: StateDeps): ReadonlyMap<string, readonly string[]> {
  const { after, invocation } = configuration;
  const variables = variablesOf(after, environment);
  const argument = (written: Line | undefined): string => {
    const line = written && expand(written, variables);
    if (line?.hasVariables === true) throw new Error(`${line.words[0]} has an unknown variable`);
    return decode(line?.words[1] ?? '');
  };
  const base = argument(findDirectives(after, ['server-state-base'])[0]?.line);
  const global = argument(findDirectives(after, ['server-state-file'])[0]?.line);
  const files = new Map<string, string[]>();
  for (const backend of declaredBackends(after)) {
    const scope = argument(settingOf(backend, 'load-server-state-from-file'));
    const stated = argument(settingOf(backend, 'server-state-file-name'));
    const local = stated === '' || stated === 'use-backend-name' ? backend.name : stated;
    const name = scope === 'local' ? local : global;
    if (scope === '' || scope === 'none' || name === '') continue;
    const path = `${invocation.root}${joinPath(invocation.directory, joinPath(base, name))}`;
    files.getOrInsert(path, []).push(backend.name);
  }
  return files;
}

async function readSavedStates(deps: StateDeps): Promise<readonly RunningServer[]> {
  const { os } = deps;
  const states: (readonly RunningServer[])[] = [];
  for (const path of findStateFiles(deps).keys()) {
    const text = await readStateFile(path, os);
    if (text !== undefined) states.push(await runInSlices(parseServerStates(text), os.clock));
  }
  return states.flat();
}

/** Resolves with undefined if the file is missing or has no servers, and rejects if it is another kind of file. */
async function readStateFile(path: string, { files }: StateDeps['os']): Promise<string | undefined> {
  const text = (await files.read(path, MAX_STATE_BYTES))?.text ?? '';
  if (NO_SERVERS.test(text)) return undefined;
  if (!HEADER.test(text)) throw new Error(`${path} isn't a server state file`);
  return text;
}
