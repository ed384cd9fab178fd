import { messageOf } from '../../../lib/index.js';
import type { Host, ProcessInfo } from '../host.js';
import type { StepResult } from '../steps.js';
import type { FileChange } from '../types.js';
import type { CommandSocket, RunningServer } from './command-socket.js';
import { type Backend, parseConfiguration, type ServerLine } from './configuration.js';
import { hasDataRole } from './data-files.js';
import { Inventory } from './inventory.js';

const LOADS_STATE = /^[ \t]*load-server-state-from-file[ \t]+(?:global|local)\b/m;
const HAS_CONDITIONS = /^[ \t]*\.if\s/m;
const MAX_CONFIG_BYTES = 64 << 20;

interface CorrectionDeps {
  readonly host: Pick<Host, 'files' | 'processes'>;
  readonly main: ProcessInfo;
  readonly connect: () => Promise<CommandSocket>;
  readonly signal: AbortSignal;
}

/**
 * With `load-server-state-from-file`, HAProxy silently takes each server's port and check port from the state file,
 * and a server without checks stays down after its `disabled` was removed. Sets these as the changed files and the
 * main file say. Resolves with undefined if nothing differed.
 */
export async function correctLoadedState(
  changes: readonly FileChange[],
  config: string | undefined,
  { host, main, connect, signal }: CorrectionDeps,
): Promise<StepResult | undefined> {
  const texts = new Map<string, Buffer>();
  for (const file of changes)
    if (file.after !== undefined && !hasDataRole(file)) texts.set(file.dest, file.after);
  if (config !== undefined && !changes.some(({ dest }) => dest === config)) {
    const file = await host.files.read(config, MAX_CONFIG_BYTES).catch(() => undefined);
    if (file !== undefined) texts.set(config, Buffer.from(file.text));
  }
  const anyMatches = (pattern: RegExp) => [...texts.values()].some((text) => pattern.test(text.toString()));
  if (!anyMatches(LOADS_STATE)) return undefined;
  try {
    const socket = await connect();
    // A map or an ACL file may have any name, and its entries may look like the lines of a backend.
    const inventory = new Inventory({ socket, host, main, signal });
    for (const dest of texts.keys())
      for (const kind of dest === config ? [] : (['map', 'acl'] as const))
        if ((await inventory.namesOf(kind, dest)).length > 0) texts.delete(dest);
    if (!anyMatches(LOADS_STATE)) return undefined;
    if (anyMatches(HAS_CONDITIONS)) throw new Error('a file has conditions');
    let count = 0;
    for (const backend of [...texts.values()].flatMap((text) => parseConfiguration(text)?.backends ?? []))
      count += await correctBackend(backend, socket, signal);
    if (count === 0) return undefined;
    return { ok: true, text: `outdated values from its server state file: ${count} corrected` };
  } catch (error) {
    const text = `its servers may have outdated ports from its server state file, and confetd can't correct them (${messageOf(error)}): compare "show servers state" with the file`;
    return { ok: false, text };
  }
}

/** Resolves with the number of corrections. */
async function correctBackend(backend: Backend, socket: CommandSocket, signal: AbortSignal): Promise<number> {
  const commands = await findCorrections(backend, socket, signal);
  if (commands.length === 0) return 0;
  const responses = new Map<string, string>();
  for (const command of commands) responses.set(command, await socket.run([command], signal));
  const [left] = await findCorrections(backend, socket, signal);
  if (left !== undefined) throw new Error(`${left}: ${responses.get(left) || 'no effect'}`);
  return commands.length;
}

async function findCorrections(
  { name: backend, servers: lines }: Backend,
  socket: CommandSocket,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (lines.length === 0) return [];
  const running = await socket.servers(backend, signal);
  return lines.flatMap((line) => {
    const server = running.get(line.name);
    const settings = server === undefined ? [] : outdatedSettings(line, server);
    return settings.map((setting) => `set server ${backend}/${line.name} ${setting}`);
  });
}

/** Reads only the words that it needs, so that it also works with host names and unknown keywords. */
function outdatedSettings({ text, settings }: ServerLine, running: RunningServer): readonly string[] {
  const [, , endpoint = '', ...own] = text.split(/\s+/);
  const words = [...settings.defaultServer.split(/\s+/), ...own];
  const number = (word: string | undefined) => (/^\d+$/.test(word ?? '') ? Number(word) : undefined);
  const port = number(/:(\d+)$/.exec(endpoint)?.[1]);
  const checkPort = words.includes('port') ? number(words[words.lastIndexOf('port') + 1]) : undefined;
  const found: string[] = [];
  if (port !== undefined && port !== running.port) found.push(`addr ${running.address} port ${port}`);
  if (checkPort !== undefined && checkPort !== running.checkPort) found.push(`check-port ${checkPort}`);
  // `addr` can set the check's port too, and so can defaults in another file.
  if (settings.hasDefaults && !words.includes('port') && !words.includes('addr') && running.checkPort !== 0)
    found.push('check-port 0');
  const isMonitored = running.isChecked || words.includes('track') || words.includes('agent-check');
  if (running.isStopped && !isMonitored && !words.includes('disabled')) found.push('health up');
  return found;
}
