import { messageOf } from '../../../lib/index.js';
import type { LiveUpdateResult } from '../proof/strategy.js';
import type { BackendChange, ServerModification } from './changes.js';
import type { CommandSocket } from './command-socket.js';
import { parseServerLine, type ServerLine } from './configuration.js';
import type { DrainingServers } from './draining-servers.js';
import type { Server } from './server.js';

/** With more draining servers than this, HAProxy is reloaded instead. */
const MAX_DRAINING = 200;

/** Defaults that HAProxy applies to servers in a file, but not to those that are added at runtime. */
const FILE_DEFAULTS = ['pool-purge-delay 5s', 'pool-max-conn -1', 'on-error fail-check', 'error-limit 10'];

/**
 * Changes the servers of the running process through HAProxy's runtime API. If that fails halfway, the reload that
 * follows leads to the intended state.
 */
export class ServerUpdate {
  readonly #socket: CommandSocket;
  readonly #draining: DrainingServers;
  readonly #signal: AbortSignal;

  constructor(socket: CommandSocket, draining: DrainingServers, signal: AbortSignal) {
    this.#socket = socket;
    this.#draining = draining;
    this.#signal = signal;
  }

  async run(changes: readonly BackendChange[]): Promise<LiveUpdateResult> {
    try {
      if (this.#draining.size > MAX_DRAINING)
        throw new Error('too many removed servers still have connections');
      await this.#draining.delete(this.#socket, this.#signal);
      for (const { name, before } of changes) await this.#assertServers(name, before);
      // Servers are removed last, so that a backend never has too few.
      for (const { name, added } of changes) for (const server of added) await this.#add(name, server);
      for (const { name, modified } of changes)
        for (const modification of modified) await this.#modify(name, modification);
      for (const { name, removed } of changes) for (const line of removed) await this.#remove(name, line);
      await this.#draining.delete(this.#socket, this.#signal);
      for (const { name, after, added, modified } of changes)
        await this.#assertServers(name, after, [
          ...added,
          ...modified.map((modification) => modification.after),
        ]);
      return { complete: true, text: this.#describe(changes) };
    } catch (error) {
      return { complete: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }

  async #add(backend: string, server: Server): Promise<void> {
    const name = `${backend}/${server.name}`;
    if (this.#draining.has(name)) {
      const before = this.#draining.reclaim(name);
      if (before?.options.join(' ') !== server.options.join(' '))
        throw new Error(`the previous server ${name} still has connections`);
      return this.#modify(backend, { before: { ...before, disabled: true }, after: server });
    }
    const options = [...FILE_DEFAULTS, ...server.options, ...checkOptions(server), 'weight', server.weight];
    const command = `add server ${name} ${formatEndpoint(server)} ${options.join(' ')}`;
    await this.#command(command, 'New server registered.');
    if (server.options.includes('check')) await this.#command(`enable health ${name}`);
    // A new server is in maintenance. The keyword `enabled` would end that without giving it any requests.
    if (server.disabled !== true) await this.#command(`set server ${name} state ready`);
  }

  async #modify(backend: string, { before, after }: ServerModification): Promise<void> {
    const server = `set server ${backend}/${after.name}`;
    if (formatEndpoint(before) !== formatEndpoint(after)) {
      // Success is verified afterwards, by `#assertServers`.
      await this.#socket.run([`${server} addr ${after.address} port ${after.port}`], this.#signal);
      // As after a reload, the new address counts as healthy until a check fails.
      if (after.options.includes('check')) await this.#command(`${server} health up`);
    }
    if (before.weight !== after.weight) await this.#command(`${server} weight ${after.weight}`);
    if (before.disabled !== after.disabled)
      await this.#command(`${server} state ${after.disabled === true ? 'maint' : 'ready'}`);
  }

  async #remove(backend: string, line: ServerLine): Promise<void> {
    const name = `${backend}/${line.name}`;
    await this.#command(`set server ${name} state maint`);
    this.#draining.add(name, parseServerLine(line));
  }

  async #command(command: string, expected = ''): Promise<void> {
    const response = await this.#socket.run([command], this.#signal);
    if (response !== expected) throw new Error(`${command}: ${response || 'no response'}`);
  }

  /**
   * Throws if the servers of the process differ from those in the file. Weight and state are compared only for the
   * servers in `changed`: an operator may have set them for the others, and that is preserved.
   */
  async #assertServers(
    backend: string,
    lines: readonly ServerLine[],
    changed: readonly Server[] = [],
  ): Promise<void> {
    const running = await this.#socket.servers(backend, this.#signal);
    const names = new Set(lines.map(({ name }) => name));
    const extra = [...running.keys()].find(
      (name) => !names.has(name) && !this.#draining.has(`${backend}/${name}`),
    );
    if (extra !== undefined) throw new Error(`it has a server ${backend}/${extra}, which isn't in the file`);
    for (const line of lines) {
      const { name } = line;
      const server = parseServerLine(line);
      const found = running.get(name);
      if (found === undefined) throw new Error(`it has no server ${backend}/${name}`);
      if (server !== undefined && formatEndpoint(found) !== formatEndpoint(server))
        throw new Error(`the address of ${backend}/${name} is ${formatEndpoint(found)}`);
    }
    for (const { name, weight, disabled } of changed) {
      const found = running.get(name);
      if (weight !== undefined && found?.weight !== weight)
        throw new Error(`the weight of ${backend}/${name} is ${found?.weight}`);
      if (disabled !== undefined && found?.disabled !== disabled)
        throw new Error(`${backend}/${name} is ${disabled ? 'still' : 'not'} enabled`);
    }
  }

  #describe(changes: readonly BackendChange[]): string {
    if (changes.length === 0) return 'nothing that affects the running process has changed';
    const count = (kind: 'added' | 'modified' | 'removed', verb: string): readonly string[] => {
      const number = changes.reduce((sum, change) => sum + change[kind].length, 0);
      return number > 0 ? [`${number} ${verb}`] : [];
    };
    const counts = [
      ...count('added', 'added'),
      ...count('modified', 'changed'),
      ...count('removed', 'removed'),
    ];
    const draining = this.#draining.size;
    const suffix = draining === 0 ? '' : `; ${draining} still draining`;
    return `servers without a reload: ${counts.join(', ')}${suffix}`;
  }
}

/** In a file, checks use TLS and the PROXY protocol if the requests do, unless they go to another port. */
function checkOptions({ options }: Server): readonly string[] {
  if (!options.includes('check') || options.includes('port')) return [];
  return [
    ...(options.includes('ssl') ? ['check-ssl'] : []),
    ...(options.some((option) => option.startsWith('send-proxy')) ? ['check-send-proxy'] : []),
  ];
}

function formatEndpoint({ address, port }: { readonly address: string; readonly port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
