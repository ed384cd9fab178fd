import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../../lib/index.ts';
import type { Clock } from '../../../../lib/io/index.ts';
import type { Line } from '../../../../lib/syntax/index.ts';
import type { StepResult } from '../../../report/steps.ts';
import type { BackendChange } from '../configuration/changes.ts';
import {
  closesSessions,
  endpointOf,
  findOption,
  formatEndpoint,
  isBackup,
  limitsOf,
  type Server,
  startsDown,
  takesRequests,
} from '../configuration/server.ts';
import type { CommandSocket, RunningServer } from './command-socket.ts';
import type { DrainingServers } from './draining-servers.ts';
import { type BackendPlan, enteringServers, isEntering, isIdle, Queues } from './queues.ts';

/** With more draining servers than this, HAProxy is reloaded instead. */
const MAX_DRAINING = 200;

/** Defaults that HAProxy applies to servers in a file, but not to those that are added at runtime. */
const FILE_DEFAULTS = ['pool-purge-delay 5s', 'pool-max-conn -1', 'on-error fail-check', 'error-limit 10'];

interface Plan extends BackendPlan {
  /** The servers of the running process before the update, by their names. */
  readonly servers: ReadonlyMap<string, RunningServer>;
}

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
      const plans = await Array.fromAsync(changes, (change) => this.#plan(change));
      await this.#queues.prepare(plans);
      for (const { name, added } of plans) for (const server of added) await this.#add(name, server);
      // Servers are taken out of service last, so that a backend never has too few.
      for (const isLeaving of [false, true]) {
        for (const plan of plans)
          for (const { server, running } of plan.modified)
            if (isLeaving !== takesRequests(server)) await this.#modify(plan, server, running);
      }
      for (const plan of plans) for (const server of plan.removed) await this.#remove(plan, server);
      for (const plan of plans)
        for (const command of await this.#queues.dispatchCommands(plan)) await this.#command(command);
      await this.#draining.delete(this.#socket, this.#signal);
      for (const change of changes) await this.#verify(change);
      return { ok: true, text: this.#describe(changes) };
    } catch (error) {
      return { ok: false, text: `can't change the running process: ${messageOf(error)}` };
    }
  }

  /** Compares a change with the running process. Throws if the result could be worse than that of a reload. */
  async #plan(change: BackendChange): Promise<Plan> {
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
    const plan = { name: backend, queueId, added, modified, removed: change.removed, servers };
    assertSafeWhileUp(plan, change);
    assertKeepsServing(plan);
    return plan;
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
    // A new server is in maintenance. The keyword `enabled` would end that without giving it any requests.
    // The commands share a request, because a first check that is due before them is put off for a whole interval.
    // Unlike a server that the file disables, an added one is checked even in maintenance (HAProxy 2.6).
    const activation = [...enableHealth(name, server), `set server ${name} state ready`];
    await this.#command(command, 'New server registered.', activation);
  }

  /** Sets everything that differs from the server's line, including what an operator has set by hand. */
  async #modify(plan: Plan, server: Server, running: RunningServer): Promise<void> {
    const name = `${plan.name}/${server.name}`;
    const set = `set server ${name}`;
    // The end of maintenance gives a server the health that it has after a reload, and applies `slowstart`.
    const resetsHealth = isEntering(server, running) && (running.isStopped || isLeftToDrain(running, server));
    if (resetsHealth && (await this.#disable(plan, server)) === 'drain')
      throw new Error(`${name} returns while it still has connections, and its health is no longer known`);
    // Success is verified afterwards, because the wording of the response depends on the version.
    if (formatEndpoint(running) !== formatEndpoint(server))
      await this.#socket.run([`${set} addr ${server.address} port ${server.port}`], this.#signal);
    if (running.weight !== server.weight) await this.#command(`${set} weight ${server.weight}`);
    if (server.disabled) {
      await this.#disable(plan, server);
      return;
    }
    if (closesSessions(server))
      for (const command of enableHealth(name, server)) await this.#command(command);
    if (resetsHealth || !hasState(running, server)) await this.#command(`${set} state ready`);
  }

  async #remove(plan: Plan, server: Server): Promise<void> {
    await this.#disable(plan, server);
    this.#draining.add(`${plan.name}/${server.name}`, server);
  }

  /** Puts a server into maintenance. If that would close connections, leaves the server in the state `drain`. */
  async #disable({ name: backend, servers, queueId }: Plan, server: Server): Promise<'maint' | 'drain'> {
    const name = `${backend}/${server.name}`;
    const running = servers.get(server.name);
    if (closesSessions(server) && running?.disabled === false) {
      await this.#command(`set server ${name} state drain`);
      if (!(await isIdle(this.#socket, running, this.#signal))) {
        // Like a server of weight 0, this one could still get a queued request: see `assertNotOnStandby`.
        if (queueId !== undefined)
          throw new Error(
            `${name} has connections, which \`on-marked-down\` would close in a backend with \`maxconn\``,
          );
        // A failed check would close the connections too. An old worker makes no checks either.
        await this.#command(`disable health ${name}`);
        return 'drain';
      }
    }
    await this.#command(`set server ${name} state maint`);
    return 'maint';
  }

  /** The commands in `following` are sent in the same request, and have no response if they succeed. */
  async #command(command: string, expected = '', following: readonly string[] = []): Promise<void> {
    const response = await this.#socket.run([command, ...following], this.#signal);
    if (response === expected) return;
    const advice = response.startsWith('Permission denied') ? ' (its socket needs "level admin")' : '';
    throw new Error(`${command}: ${response || 'no response'}${advice}`);
  }

  /** Reads the servers of a backend. Throws unless they have the names and addresses of `lines`. */
  async #readServers(backend: string, lines: readonly Line[]): Promise<ReadonlyMap<string, RunningServer>> {
    const running = await this.#socket.servers(backend, this.#signal);
    const names = new Set(lines.map(({ words }) => words[1]));
    for (const [name, { disabled, isDrained }] of running) {
      if (!names.has(name) && !((disabled || isDrained) && this.#draining.has(`${backend}/${name}`)))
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
      const hasEnabledCheck = added.includes(server) || (closesSessions(server) && !server.disabled);
      if (hasEnabledCheck && findOption(server.options, 'check') && !found.isChecked)
        throw new Error(`the health check of ${name} isn't enabled`);
    }
  }

  #describe(changes: readonly BackendChange[]): string {
    const counts = (['added', 'modified', 'removed'] as const).flatMap((kind) => {
      const { length } = changes.flatMap((change) => change[kind]);
      return length > 0 ? `${length} ${kind === 'modified' ? 'changed' : kind}` : [];
    });
    const draining = this.#draining.size;
    const suffix = draining === 0 ? '' : `; ${draining} still draining`;
    return `servers without a reload: ${counts.join(', ')}${suffix}`;
  }
}

const isUp = (running: RunningServer | undefined): boolean =>
  running?.disabled === false && !running.isStopped;

/** Throws for the changes that `on-marked-down` and `init-state` allow only while a server is down. */
function assertSafeWhileUp(
  { name, servers, modified, removed }: Plan,
  { ignoresDrain }: BackendChange,
): void {
  const leaving = [...removed, ...modified.map(({ server }) => server).filter(({ disabled }) => disabled)];
  const endangered = leaving.find((server) => closesSessions(server) && isUp(servers.get(server.name)));
  if (ignoresDrain && endangered !== undefined)
    throw new Error(
      `a cookie or a rule can select ${name}/${endangered.name}, whose connections \`on-marked-down\` would close`,
    );
  for (const { server, running } of modified) {
    if (!isUp(running) || formatEndpoint(running) === formatEndpoint(server)) continue;
    if (closesSessions(server) || startsDown(server))
      throw new Error(
        `${name}/${server.name} has \`on-marked-down\` or \`init-state\`, so its two addresses can't share one state`,
      );
  }
}

/**
 * Throws if the backend would depend on servers that a reload makes available sooner: it checks them earlier, and
 * doesn't let `slowstart` lower their `maxconn`.
 */
function assertKeepsServing(plan: Plan): void {
  const isDelayed = (server: Server): boolean =>
    startsDown(server) ||
    (findOption(server.options, 'slowstart') !== undefined && limitsOf(server).maxconn > 0);
  const entering = enteringServers(plan).filter((server) => !isBackup(server));
  if (entering.length === 0 || !entering.every(isDelayed)) return;
  const leaving = [
    ...plan.removed,
    ...plan.modified.map(({ server }) => server).filter((one) => !takesRequests(one)),
  ];
  const keepsServing = (running: RunningServer): boolean =>
    isUp(running) &&
    running.weight > 0 &&
    !running.isDrained &&
    leaving.every(({ name }) => name !== running.name);
  if (![...plan.servers.values()].some(keepsServing))
    throw new Error(
      `backend ${plan.name} would have only servers that \`init-state\` or \`slowstart\` holds back`,
    );
}

function enableHealth(name: string, { options }: Server): readonly string[] {
  return findOption(options, 'check') ? [`enable health ${name}`] : [];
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

function isLeftToDrain(running: RunningServer, server: Server): boolean {
  return closesSessions(server) && running.isDrained && !running.isChecked;
}

function hasState(running: RunningServer, server: Server): boolean {
  if (isLeftToDrain(running, server)) return server.disabled;
  return running.disabled === server.disabled && !running.isDrained;
}
