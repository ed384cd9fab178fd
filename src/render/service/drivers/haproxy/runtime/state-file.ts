import { messageOf, runInSlices } from '../../../../../lib/index.js';
import type { OperatingSystem } from '../../../os/operating-system.js';
import type { StepResult } from '../../../report/steps.js';
import { type Configuration, joinPath } from '../configuration/configuration.js';
import {
  describeStatement,
  findDirectives,
  inheritance,
  isBackendServer,
  nameOf,
} from '../configuration/document.js';
import { argumentOf, decode } from '../configuration/tokenizer.js';
import { type CommandSocket, parseServerStates, type RunningServer } from './command-socket.js';

const MAX_STATE_BYTES = 64 << 20;

interface CorrectionDeps {
  readonly os: Pick<OperatingSystem, 'files' | 'clock'>;
  readonly connect: () => Promise<CommandSocket>;
  readonly signal: AbortSignal;
}

/**
 * With `load-server-state-from-file`, HAProxy silently takes each server's port and check port from the state file,
 * and a server without checks stays down after its `disabled` was removed. Sets these as the configuration says.
 * Resolves with undefined if nothing differed.
 */
export async function correctLoadedState(
  configuration: Configuration,
  { os, connect, signal }: CorrectionDeps,
): Promise<StepResult | undefined> {
  const loads = findDirectives(configuration.after, ['load-server-state-from-file']);
  if (loads.every(({ line }) => line.words[1] === 'none')) return undefined;
  try {
    const [condition] = findDirectives(configuration.after, ['.if']);
    if (condition !== undefined)
      throw new Error(`${describeStatement(condition)} can only be evaluated by HAProxy`);
    const socket = await connect();
    const commands = findCorrections(configuration, await socket.allServers(signal));
    if (commands.length === 0) return undefined;
    const responses = new Map<string, string>();
    for (const command of commands) responses.set(command, await socket.run([command], signal));
    const [left] = findCorrections(configuration, await socket.allServers(signal));
    if (left !== undefined) throw new Error(`${left}: ${responses.get(left) || 'no effect'}`);
    return { ok: true, text: `outdated values from its server state file: ${commands.length} corrected` };
  } catch (error) {
    const saved = await readSavedStates(configuration, os).catch(() => undefined);
    if (saved !== undefined && findCorrections(configuration, saved).length === 0) return undefined;
    const text = `its servers may have outdated ports from its server state file, and confetd can't correct them (${messageOf(error)}): compare "show servers state" with the file`;
    return { ok: false, text };
  }
}

/** Reads the state files that the configuration can refer to. Rejects if it isn't certain which they are. */
async function readSavedStates(
  { after, invocation }: Configuration,
  { files, clock }: CorrectionDeps['os'],
): Promise<readonly RunningServer[]> {
  const valuesOf = (keyword: string): readonly string[] =>
    findDirectives(after, [keyword]).map((statement) => {
      if (statement.line.hasVariables) throw new Error(`${describeStatement(statement)} has a variable`);
      return decode(statement.line.words[1] ?? '');
    });
  const backends = after.flatMap(({ document }) =>
    document.sections.filter(({ kind }) => kind === 'backend' || kind === 'listen').map(nameOf),
  );
  const isLocal = valuesOf('load-server-state-from-file').includes('local');
  const names = [
    ...valuesOf('server-state-file'),
    ...(isLocal ? [...valuesOf('server-state-file-name'), ...backends] : []),
  ];
  const bases = valuesOf('server-state-base');
  const states: (readonly RunningServer[])[] = [];
  for (const base of bases.length > 0 ? bases : ['']) {
    for (const name of names.filter(Boolean)) {
      const path = `${invocation.root}${joinPath(invocation.directory, joinPath(base, name))}`;
      const text = (await files.read(path, MAX_STATE_BYTES))?.text ?? '';
      // A file without servers may consist of its version.
      if (!/^\d*\s*$/.test(text))
        states.push(await runInSlices(parseServerStates(text), () => clock.yield()));
    }
  }
  return states.flat();
}

/** Returns the commands that bring servers with these states to the configuration. */
function findCorrections({ after }: Configuration, states: readonly RunningServer[]): readonly string[] {
  const byName = new Map(states.map((state) => [`${state.backend}/${state.name}`, state]));
  const commands: string[] = [];
  for (const [section, parents] of inheritance(after)) {
    const defaults = parents
      .flatMap((parent) => parent.section.directives)
      .flatMap(({ words }) => (words[0] === 'default-server' ? words.slice(1) : []));
    for (const line of section.lines) {
      if (line.words[0] === 'default-server') defaults.push(...line.words.slice(1));
      if (!isBackendServer(section, line)) continue;
      const [, server, endpoint = '', ...own] = line.words;
      const name = `${nameOf(section)}/${server}`;
      const state = byName.get(name);
      const settings = state === undefined ? [] : outdatedSettings(endpoint, [...defaults, ...own], state);
      commands.push(...settings.map((setting) => `set server ${name} ${setting}`));
    }
  }
  return commands;
}

/** Reads only the words that it needs, so that it also works with host names and unknown keywords. */
function outdatedSettings(
  endpoint: string,
  words: readonly string[],
  running: RunningServer,
): readonly string[] {
  const number = (word: string | undefined) => (/^\d+$/.test(word ?? '') ? Number(word) : undefined);
  const port = number(/:(\d+)$/.exec(endpoint)?.[1]);
  const checkPort = number(argumentOf(words, 'port'));
  const found: string[] = [];
  if (port !== undefined && port !== running.port) found.push(`addr ${running.address} port ${port}`);
  if (checkPort !== undefined && checkPort !== running.checkPort) found.push(`check-port ${checkPort}`);
  // `addr` can set the check's port too, and a variable can stand for any keyword.
  const maySetCheckPort = words.some((word) => word === 'port' || word === 'addr' || word.includes('$'));
  if (!maySetCheckPort && running.checkPort !== 0) found.push('check-port 0');
  const isMonitored = running.isChecked || words.includes('track') || words.includes('agent-check');
  if (running.isStopped && !isMonitored && !words.includes('disabled')) found.push('health up');
  return found;
}
