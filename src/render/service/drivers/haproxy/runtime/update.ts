import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../../../lib/index.js';
import type { Clock } from '../../../../../lib/io/index.js';
import type { StepResult } from '../../../report/steps.js';
import type { BackendChange } from '../configuration/changes.js';
import { endpointOf, findOption, formatEndpoint, limitsOf, type Server } from '../configuration/server.js';
import type { Line } from '../configuration/tokenizer.js';
import type { CommandSocket, RunningServer } from './command-socket.js';
import type { DrainingServers } from './draining-servers.js';
import { type BackendPlan, Queues } from './queues.js';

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
  readonly #queues: Queues;
  readonly #signal: AbortSignal;

  constructor(socket: CommandSocket, draining: DrainingServers, clock: Clock, signal: AbortSignal) {
    this.#socket = socket;
    this.#draining = draining;
    this.#queues = new Queues(socket, clock, signal);
    this.#signal = signal;
  }

  async run(changes: readonly BackendChange[]): Promise<StepResult> {
    try {
      if (this.#draining.size > MAX_DRAINING)
        throw new Error('too many removed servers still have connections');
      await this.#draining.delete(this.#socket, this.#signal);
      const plans = [];
      for (const change of changes) plans.push(await this.#plan(change));
      await this.#queues.prepare(plans);
      for (const { name, added } of plans) for (const server of added) await this.#add(name, server);
      // Servers are taken out of service last, so that a backend never has too few.
      for (const isLeaving of [false, true]) {
        for (const { name, modified } of plans)
          for (const { server, running } of modified)
            if (isLeaving === (server.disabled || server.weight === 0))
              await this.#modify(name, server, running);
      }
      for (const { name, removed } of changes) for (const server of removed) await this.#remove(name, server);
      for (const plan of plans)
        for (const command of await this.#queues.dispatchCommands(plan)) await this.#command(command);
      await this.#draining.delete(this.#socket, this.#signal);
      for (const change of changes) await this.#verify(change);
      return { ok: true, text: this.#describe(changes) };
    } catch (error) {
      return { ok: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }

  /** Compares a change with the running process. Throws if the result could differ from that of a reload. */
  async #plan(change: BackendChange): Promise<BackendPlan> {
    const { name: backend } = change;
    const servers = await this.#readServers(backend, change.before);
    const added: Server[] = [];
    const kept = [...change.modified];
    for (const server of change.added) {
      const name = `${backend}/${server.name}`;
      const previous = this.#draining.reclaim(name);
      if (previous === undefined) added.push(server);
      else if (isDeepStrictEqual(previous.options, server.options)) kept.push(server);
      else throw new Error(`the previous server ${name} still has connections`);
    }
    const modified = [];
    for (const server of kept) {
      const name = `${backend}/${server.name}`;
      const running = servers.get(server.name);
      if (running === undefined) throw new Error(`it has no server ${name}`);
      // See the same two cases in changes.ts, which doesn't know what the running process has.
      if (running.disabled && !server.disabled && server.weight === 0)
        throw new Error(`${name} was disabled by hand, and can't be enabled without weight`);
      if (!change.canMove && formatEndpoint(running) !== formatEndpoint(server))
        throw new Error(`this version of HAProxy would reuse connections to the previous address of ${name}`);
      modified.push({ server, running });
    }
    // A server that returns while it is still draining has kept its position.
    const backups = new Set(change.backups);
    const order = [...servers.keys(), ...added.map(({ name }) => name)].filter((name) => backups.has(name));
    if (!isDeepStrictEqual(order, change.backups))
      throw new Error(`the backup servers of ${backend} would have another order than in the file`);
    const [first] = servers.values();
    const queueId = change.canQueue ? first?.backendId : undefined;
    return { name: backend, queueId, added, modified, removed: change.removed };
  }

  async #add(backend: string, server: Server): Promise<void> {
    const name = `${backend}/${server.name}`;
    const options = [
      ...FILE_DEFAULTS,
      // The runtime API refuses `init-addr`, which has no effect on a server with an IP address.
      ...server.options.filter(([keyword]) => keyword !== 'init-addr').flat(),
      ...checkOptions(server),
      ...limitOptions(server),
      'weight',
      server.weight,
    ];
    const command = `add server ${name} ${formatEndpoint(server)} ${options.join(' ')}`;
    await this.#command(command, 'New server registered.');
    if (findOption(server.options, 'check')) await this.#command(`enable health ${name}`);
    // A new server is in maintenance. The keyword `enabled` would end that without giving it any requests.
    await this.#command(`set server ${name} state ready`);
  }

  /** Sets everything that differs from the server's line, including what an operator has set by hand. */
  async #modify(backend: string, server: Server, running: RunningServer): Promise<void> {
    const set = `set server ${backend}/${server.name}`;
    if (formatEndpoint(running) !== formatEndpoint(server)) {
      // Success is verified afterwards, because the wording of the response depends on the version.
      await this.#socket.run([`${set} addr ${server.address} port ${server.port}`], this.#signal);
      // As after a reload, the new address counts as healthy until checks fail.
      if (running.isStopped) await this.#command(`${set} health up`);
    }
    if (running.weight !== server.weight) await this.#command(`${set} weight ${server.weight}`);
    if (!hasState(running, server))
      await this.#command(`${set} state ${server.disabled ? 'maint' : 'ready'}`);
  }

  async #remove(backend: string, server: Server): Promise<void> {
    const name = `${backend}/${server.name}`;
    await this.#command(`set server ${name} state maint`);
    this.#draining.add(name, server);
  }

  async #command(command: string, expected = ''): Promise<void> {
    const response = await this.#socket.run([command], this.#signal);
    if (response === expected) return;
    const advice = response.startsWith('Permission denied') ? ' (its socket needs "level admin")' : '';
    throw new Error(`${command}: ${response || 'no response'}${advice}`);
  }

  /** Reads the servers of a backend. Throws unless they have the names and addresses of `lines`. */
  async #readServers(backend: string, lines: readonly Line[]): Promise<ReadonlyMap<string, RunningServer>> {
    const running = await this.#socket.servers(backend, this.#signal);
    const names = new Set(lines.map(({ words }) => words[1]));
    for (const [name, { disabled }] of running) {
      if (!names.has(name) && !(disabled && this.#draining.has(`${backend}/${name}`)))
        throw new Error(`it has a server ${backend}/${name}, which isn't in the file`);
    }
    for (const line of lines) {
      const name = line.words[1] ?? '';
      const server = endpointOf(line);
      const found = running.get(name);
      if (found === undefined) throw new Error(`it has no server ${backend}/${name}`);
      if (server !== undefined && formatEndpoint(found) !== formatEndpoint(server))
        throw new Error(`the address of ${backend}/${name} is ${formatEndpoint(found)}`);
    }
    return running;
  }

  /**
   * Throws if the process differs from the new file. Many commands have an empty response, as has a connection that is
   * cut off. Weight and state are compared only for changed servers: an operator may have set those of the others.
   */
  async #verify({ name: backend, after, added, modified }: BackendChange): Promise<void> {
    const running = await this.#readServers(backend, after);
    for (const server of [...added, ...modified]) {
      const name = `${backend}/${server.name}`;
      const found = running.get(server.name);
      if (found?.weight !== server.weight) throw new Error(`the weight of ${name} is ${found?.weight}`);
      if (!hasState(found, server))
        throw new Error(`${name} is ${server.disabled ? 'still' : 'not'} enabled`);
      if (added.includes(server) && findOption(server.options, 'check') && !found.isChecked)
        throw new Error(`the health check of ${name} isn't enabled`);
    }
  }

  #describe(changes: readonly BackendChange[]): string {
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
  const has = (keyword: string): boolean => findOption(options, keyword) !== undefined;
  if (!has('check') || has('port')) return [];
  return [
    ...(has('ssl') ? ['check-ssl'] : []),
    ...(has('send-proxy') || has('send-proxy-v2') ? ['check-send-proxy'] : []),
  ];
}

/** HAProxy 3.0 doesn't derive one limit from the other at runtime: with `maxconn` alone, a server would have no slots. */
function limitOptions(server: Server): readonly string[] {
  const { minconn, maxconn } = limitsOf(server);
  return maxconn === 0 ? [] : [`minconn ${minconn}`, `maxconn ${maxconn}`];
}

function hasState(running: RunningServer, { disabled }: Server): boolean {
  return running.disabled === disabled && !running.isDrained;
}
