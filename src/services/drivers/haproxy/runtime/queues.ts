// Protects the requests that wait for servers with `maxconn`. A reload leaves those to the old worker, which keeps all
// of its servers. After a runtime update, they have only the remaining servers, and could reach `timeout queue`.
import { runInSlices, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import { type Clock, sleep } from '../../../../lib/io/index.ts';
import type { Line } from '../../../../lib/syntax/index.ts';
import type { HaproxyConfiguration } from '../configuration/configuration.ts';
import { sectionsIn } from '../configuration/document.ts';
import {
  findOption,
  formatEndpoint,
  isBackup,
  limitsOf,
  type Server,
  startsDown,
  takesRequests,
} from '../configuration/server.ts';
import type { CommandSocket, RunningServer } from './command-socket.ts';
import { parseStream, type Stream } from './streams.ts';

/** How long an update waits for requests before HAProxy is reloaded instead. */
const MAX_WAIT_MS = 1_000;
const POLL_MS = 50;
const LINES_PER_SLICE = 500;
/** The types of rows of `show stat`, as a bit mask. */
const BACKEND_ROW = 2;
const SERVER_ROWS = 4;
const ALL_ROWS = 6;

/** What has to be done in a backend. A server that returns while it is still draining counts as modified. */
export interface BackendPlan {
  readonly name: string;
  /** The backend's number in the running process. Undefined unless it has servers and can queue requests. */
  readonly queueId: number | undefined;
  readonly added: readonly Server[];
  readonly modified: readonly { readonly server: Server; readonly running: RunningServer }[];
  readonly removed: readonly Server[];
}

interface Load {
  /** The requests that wait for any server. */
  readonly queued: number;
  readonly servers: readonly ServerLoad[];
}

interface ServerLoad {
  readonly name: string;
  /** The requests that wait for this server, for example because of a cookie. */
  readonly queued: number;
  readonly sessions: number;
  /** 0 if there is no limit. */
  readonly maxconn: number;
  /** Whether the server is up, has a weight, and isn't a backup. */
  readonly isActive: boolean;
}

/** The queues of the running process, for the duration of one update. */
export class Queues {
  readonly #socket: CommandSocket;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;

  constructor(socket: CommandSocket, clock: Clock, signal: AbortSignal) {
    this.#socket = socket;
    this.#clock = clock;
    this.#signal = signal;
  }

  /**
   * Waits for the requests that are in the way of an update, and throws if they take too long. Requests that arrive
   * meanwhile don't count: after a reload, they would have only the new servers too.
   */
  async prepare(plans: readonly BackendPlan[]): Promise<void> {
    const movedByBackend = new Map<string, readonly string[]>();
    for (const plan of plans) {
      if (plan.queueId === undefined) continue;
      const load = await this.#load(plan, ALL_ROWS);
      assertQueueIsServed(plan, load);
      if (hasToWait(plan, load)) movedByBackend.set(plan.name, movedServers(plan));
    }
    if (movedByBackend.size === 0) return;

    const endMs = this.#clock.monotonicMs() + MAX_WAIT_MS;
    const isInTheWay = ({ backend, server, isQueued }: Stream): boolean => {
      const moved = movedByBackend.get(backend);
      return moved !== undefined && (isQueued || moved.includes(server));
    };
    let awaited = (await this.#streams()).filter(isInTheWay);
    while (awaited[0] !== undefined) {
      const { backend, server, isQueued } = awaited[0];
      if (this.#clock.monotonicMs() >= endMs)
        throw new Error(
          isQueued
            ? `requests are queued in backend ${backend}, and could fail without its previous set of servers`
            : `connections to the previous address of ${backend}/${server} would count against its maxconn`,
        );
      await sleep(this.#clock, POLL_MS, this.#signal);
      this.#signal.throwIfAborted();
      const ids = new Set(awaited.map(({ id }) => id));
      awaited = (await this.#streams()).filter((one) => ids.has(one.id) && isInTheWay(one));
    }
  }

  /**
   * Returns the commands that make servers with free slots take over the backend's queue. Otherwise a server looks at
   * the queue only when one of its requests ends, so an idle one never does. Setting its limit again makes it look.
   * In HAProxy 2.6, `state ready` does so too, but raising the weight from 0 doesn't.
   */
  async dispatchCommands(plan: BackendPlan): Promise<readonly string[]> {
    if (plan.queueId === undefined || (await this.#load(plan, BACKEND_ROW)).queued === 0) return [];
    const { queued, servers } = await this.#load(plan, ALL_ROWS);
    return servers
      .filter(({ isActive, sessions, maxconn }) => isActive && sessions < maxconn)
      .sort((a, b) => a.sessions - b.sessions)
      .slice(0, queued)
      .map(({ name, maxconn }) => `set maxconn server ${plan.name}/${name} ${maxconn}`);
  }

  /** Asks by the backend's number, because its name may also be that of a frontend. */
  async #load({ name, queueId }: BackendPlan, rows: number): Promise<Load> {
    const response = await this.#socket.run([`show stat ${queueId} ${rows} -1`], this.#signal);
    return runInSlices(parseLoad(response, name), this.#clock);
  }

  async #streams(): Promise<readonly Stream[]> {
    const response = await this.#socket.send([['show', 'sess']], this.#signal);
    return runInSlices(parseStreams(response), this.#clock);
  }
}

/** Whether a server may have a limit of connections. */
export function canQueue({ after, problem }: HaproxyConfiguration): boolean {
  const limitsServer = ({ words }: Line): boolean =>
    words[0]?.includes('server') === true && (words.includes('maxconn') || words.includes('minconn'));
  return problem !== undefined || sectionsIn(after).some(({ lines }) => lines.some(limitsServer));
}

/** Whether a server has no requests, neither in progress nor in its queue. */
export async function isIdle(
  socket: CommandSocket,
  { backend, backendId, name, id }: RunningServer,
  signal: AbortSignal,
): Promise<boolean> {
  const response = await socket.run([`show stat ${backendId} ${SERVER_ROWS} ${id}`], signal);
  const row = response.split('\n').find((line) => line.startsWith(`${backend},${name},`));
  const [, , queued, , sessions] = row?.split(',') ?? [];
  return queued === '0' && sessions === '0';
}

/** The servers that begin to take requests, or do so at another address. */
export function enteringServers({ added, modified }: BackendPlan): readonly Server[] {
  return [
    ...added,
    ...modified.filter(({ server, running }) => isEntering(server, running)).map(({ server }) => server),
  ];
}

export function isEntering(server: Server, running: RunningServer): boolean {
  const wasInService = takesRequests(running) && !running.isDrained;
  return takesRequests(server) && (!wasInService || formatEndpoint(server) !== formatEndpoint(running));
}

function movedServers({ modified }: BackendPlan): readonly string[] {
  return modified
    .filter(({ server, running }) => formatEndpoint(server) !== formatEndpoint(running))
    .map(({ server }) => server.name);
}

/** Throws unless active servers remain, all with a limit: a server without one takes no requests from the queue. */
function assertQueueIsServed(plan: BackendPlan, { servers }: Load): void {
  const { name, added, modified, removed } = plan;
  const moved = movedServers(plan);
  const changed = new Set([...modified.map(({ server }) => server), ...removed].map((server) => server.name));
  const healthy = modified.filter(({ server, running }) => !running.isStopped || moved.includes(server.name));
  const active = [
    ...servers.filter((server) => server.isActive && !changed.has(server.name)),
    ...[...added, ...healthy.map(({ server }) => server)]
      .filter((server) => takesRequests(server) && !isBackup(server))
      .map(limitsOf),
  ];
  if (active.length === 0) throw new Error(`no active server would be left for the queue of backend ${name}`);
  if (active.some(({ maxconn }) => maxconn === 0))
    throw new Error(
      `only some servers of backend ${name} have maxconn, and the others don't serve its queue`,
    );
}

function hasToWait(plan: BackendPlan, { queued, servers }: Load): boolean {
  const moved = movedServers(plan);
  const losesServer =
    plan.removed.length > 0 ||
    plan.modified.some(({ server }) => !takesRequests(server)) ||
    // The first active server displaces the backup servers.
    !servers.some(({ isActive }) => isActive);
  // Such a server would take over the queue before its first check, which it may fail.
  const gainsUnchecked = enteringServers(plan).some(
    (server) => findOption(server.options, 'check') && !startsDown(server),
  );
  return (
    (gainsUnchecked && queued > 0) ||
    (losesServer && (queued > 0 || servers.some((server) => server.queued > 0))) ||
    servers.some(({ name, sessions }) => sessions > 0 && moved.includes(name))
  );
}

/** Parses the response to `show stat`, whose columns have fixed positions. The backend's own row is the last. */
function* parseLoad(text: string, backend: string): Sliced<Load> {
  const budget = new SliceBudget(LINES_PER_SLICE);
  const rows: ServerLoad[] = [];
  for (const [line] of text.matchAll(/.+/g)) {
    if (budget.consume(1)) yield;
    const fields = line.split(',', 20);
    const [proxy, name = '', queued, , sessions, , maxconn] = fields;
    const [status = '', weight, active] = fields.slice(17);
    if (proxy !== backend) continue;
    rows.push({
      name,
      queued: Number(queued),
      sessions: Number(sessions),
      maxconn: Number(maxconn),
      isActive: /^(UP|no check)/.test(status) && weight !== '0' && active === '1',
    });
  }
  const last = rows.pop();
  if (last?.name !== 'BACKEND') throw new Error(`it doesn't show the queue of backend ${backend}`);
  return { queued: last.queued, servers: rows };
}

function* parseStreams(text: string): Sliced<readonly Stream[]> {
  // The list has at least the stream of this command, and ends with an empty line.
  if (!text.includes('0x') || !text.endsWith('\n\n')) throw new Error("it doesn't list its requests");
  const budget = new SliceBudget(LINES_PER_SLICE);
  const streams: Stream[] = [];
  for (const [line] of text.matchAll(/^0x.+/gm)) {
    if (budget.consume(1)) yield;
    streams.push(parseStream(line));
  }
  return streams;
}
