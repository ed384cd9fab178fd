import { messageOf } from '../../../lib/index.js';
import type { Update } from '../proof/strategy.js';
import type { Alteration, BackendChange } from './changes.js';
import type { CommandSocket } from './command-socket.js';
import { type ServerLine, serverOf } from './configuration.js';
import type { LeavingServers } from './draining-servers.js';
import type { Server } from './server.js';

/** With more servers waiting for the end of their connections than this, a reload is due. */
const MAX_LEAVING = 200;

/** What every server from a file has, but not one that is added later. */
const DEFAULTS = ['pool-purge-delay 5s', 'pool-max-conn -1', 'on-error fail-check', 'error-limit 10'];

/** Changes the servers of the running process. If it fails halfway, a reload leads to the same state. */
export class ServerUpdate {
  readonly #socket: CommandSocket;
  readonly #leaving: LeavingServers;
  readonly #signal: AbortSignal;

  constructor(socket: CommandSocket, leaving: LeavingServers, signal: AbortSignal) {
    this.#socket = socket;
    this.#leaving = leaving;
    this.#signal = signal;
  }

  async run(changes: readonly BackendChange[]): Promise<Update> {
    try {
      if (this.#leaving.size > MAX_LEAVING)
        throw new Error('too many removed servers still have connections');
      await this.#leaving.delete(this.#socket, this.#signal);
      for (const { name, before } of changes) await this.#compare(name, before);
      // Servers are removed last, so that a backend never has too few.
      for (const { name, added } of changes) for (const server of added) await this.#add(name, server);
      for (const { name, altered } of changes) for (const one of altered) await this.#alter(name, one);
      for (const { name, removed } of changes) for (const line of removed) await this.#remove(name, line);
      await this.#leaving.delete(this.#socket, this.#signal);
      for (const { name, after, added, altered } of changes)
        await this.#compare(name, after, [...added, ...altered.map((one) => one.after)]);
      return { complete: true, text: this.#textOf(changes) };
    } catch (error) {
      return { complete: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }

  async #add(backend: string, server: Server): Promise<void> {
    const name = `${backend}/${server.name}`;
    if (this.#leaving.has(name)) {
      const before = this.#leaving.take(name);
      if (before?.options.join(' ') !== server.options.join(' '))
        throw new Error(`the previous server ${name} still has connections`);
      return this.#alter(backend, { before: { ...before, disabled: true }, after: server });
    }
    const options = [...DEFAULTS, ...server.options, ...checkOptions(server), 'weight', server.weight];
    const command = `add server ${name} ${withPort(server)} ${options.join(' ')}`;
    await this.#command(command, 'New server registered.');
    if (server.options.includes('check')) await this.#command(`enable health ${name}`);
    // A new server is in maintenance. The keyword `enabled` would end that without giving it any requests.
    if (server.disabled !== true) await this.#command(`set server ${name} state ready`);
  }

  async #alter(backend: string, { before, after }: Alteration): Promise<void> {
    const server = `set server ${backend}/${after.name}`;
    if (withPort(before) !== withPort(after)) {
      // Whether that succeeded is seen in the servers' state.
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
    this.#leaving.add(name, serverOf(line));
  }

  async #command(command: string, expected = ''): Promise<void> {
    const answer = await this.#socket.run([command], this.#signal);
    if (answer !== expected) throw new Error(`${command}: ${answer || 'no answer'}`);
  }

  /**
   * Throws if the process has other servers than the file. Weight and state are compared only for those that have just
   * been changed: an operator may have set them for the others, and they stay as they are.
   */
  async #compare(
    backend: string,
    lines: readonly ServerLine[],
    changed: readonly Server[] = [],
  ): Promise<void> {
    const running = await this.#socket.servers(backend, this.#signal);
    const names = new Set(lines.map(({ name }) => name));
    const extra = [...running.keys()].find(
      (name) => !names.has(name) && !this.#leaving.has(`${backend}/${name}`),
    );
    if (extra !== undefined) throw new Error(`it has a server ${backend}/${extra}, which isn't in the file`);
    for (const line of lines) {
      const { name } = line;
      const server = serverOf(line);
      const found = running.get(name);
      if (found === undefined) throw new Error(`it has no server ${backend}/${name}`);
      if (server !== undefined && withPort(found) !== withPort(server))
        throw new Error(`the address of ${backend}/${name} is ${withPort(found)}`);
    }
    for (const { name, weight, disabled } of changed) {
      const found = running.get(name);
      if (weight !== undefined && found?.weight !== weight)
        throw new Error(`the weight of ${backend}/${name} is ${found?.weight}`);
      if (disabled !== undefined && found?.disabled !== disabled)
        throw new Error(`${backend}/${name} is ${disabled ? 'still' : 'not'} enabled`);
    }
  }

  #textOf(changes: readonly BackendChange[]): string {
    if (changes.length === 0) return 'nothing that concerns the running process has changed';
    const count = (kind: 'added' | 'altered' | 'removed', verb: string): readonly string[] => {
      const number = changes.reduce((sum, change) => sum + change[kind].length, 0);
      return number > 0 ? [`${number} ${verb}`] : [];
    };
    const done = [...count('added', 'added'), ...count('altered', 'changed'), ...count('removed', 'removed')];
    const leaving = this.#leaving.size;
    const rest = leaving === 0 ? '' : `; ${leaving} removed before their last connection has ended`;
    return `servers without a reload: ${done.join(', ')}${rest}`;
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

function withPort({ address, port }: { readonly address: string; readonly port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
