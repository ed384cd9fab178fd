import { ErrorReply } from '@redis/client';
import { ConfetdError } from '../../lib/index.ts';

const CLUSTER_SLOTS = 16_384;
/**
 * The classes of notifications that can concern a string or a hash. Those for lists and sets are among them, because a
 * command such as SUNIONSTORE overwrites a key of any type.
 */
const EVENT_CLASSES = ['g', '$', 'h', 'x', 'e', 'l', 's', 'z'];
/** The lines of INFO that change when keys are replaced without a notification, or notifications may have been off. */
const SILENT_CHANGES = /^(?:master_replid:\w+|cmdstat_(?:swapdb|flushdb|flushall|config\|set):calls=\d+)/gm;

type SendCommand = (...words: readonly string[]) => Promise<unknown>;

/** What a server that has all current keys says about itself. */
export interface ServerState {
  readonly isCluster: boolean;
  /** Identifies the history of the data; undefined if the server doesn't tell. */
  readonly replicationId: string | undefined;
  /** Differs from an earlier one if keys may have changed without a notification. */
  readonly silentChanges: string;
  /** Why notifications and `silentChanges` may miss a change; undefined if they can't. */
  readonly pollingReason: string | undefined;
}

/**
 * Asks a server about itself.
 * @throws if it may lack keys or changes; with the code `unavailable` if that is likely to pass.
 */
export async function queryServerState(send: SendCommand): Promise<ServerState> {
  const [reply, setting] = await Promise.all([
    send('INFO', 'all').catch(ignoreRefusal),
    send('CONFIG', 'GET', 'notify-keyspace-events').catch(ignoreRefusal),
  ]);
  const info = typeof reply === 'string' ? reply : '';
  if (/^loading:1/m.test(info)) throw new ConfetdError('unavailable', 'it is loading its data');
  if (/^master_link_status:down/m.test(info)) {
    throw new ConfetdError(
      'unavailable',
      'it is a replica without a link to its primary, so its keys may be old: repair the link, or name the primary in --backend',
    );
  }
  const isCluster = reply === undefined ? await checkWithoutInfo(send) : /^cluster_enabled:1/m.test(info);
  if (isCluster) await checkSlots(send);
  return {
    isCluster,
    replicationId: /^master_replid:(\w+)/m.exec(info)?.[1],
    silentChanges: info.match(SILENT_CHANGES)?.join() ?? '',
    pollingReason: pollingReason(info, setting),
  };
}

/** Turns the server's refusal of a command into undefined. ACLs and hosted services forbid many commands. */
export function ignoreRefusal(error: unknown): undefined {
  if (error instanceof ErrorReply) return undefined;
  throw error;
}

/**
 * Refuses a replica, whose link only INFO shows. Returns whether the server is in a cluster. No ACL forbids HELLO.
 * On a server that lacks both commands, a replica passes for a primary.
 */
async function checkWithoutInfo(send: SendCommand): Promise<boolean> {
  const reply = await send('HELLO', '2').catch(ignoreRefusal);
  const field = (name: string): unknown =>
    Array.isArray(reply) ? reply[reply.indexOf(name) + 1] : undefined;
  if (field('role') === 'replica')
    throw new Error(
      "it is a replica, and only INFO shows whether it is current: add +info to the user's ACL",
    );
  return field('mode') === 'cluster';
}

/** Refuses a node of a cluster unless it, or its primary, has all slots (redis.io/commands/cluster-nodes). */
async function checkSlots(send: SendCommand): Promise<void> {
  const nodes = String(await send('CLUSTER', 'NODES'))
    .split('\n')
    .map((line) => line.trim().split(' '));
  const own = nodes.find(([, , flags]) => flags?.includes('myself'));
  const primary = nodes.find(([id]) => id === own?.[3]) ?? own;
  let slots = 0;
  for (const range of primary?.slice(8) ?? []) {
    const [first = 0, last = first] = range.split('-').map(Number);
    // A slot that is moving to another node is listed a second time, as `[SLOT->-NODE]`.
    if (range.includes('->-')) slots--;
    else if (!range.startsWith('[')) slots += last - first + 1;
  }
  if (slots < CLUSTER_SLOTS) {
    throw new Error(
      `it has only ${slots} of the ${CLUSTER_SLOTS} slots of a Redis Cluster, and so only some keys: use a server that has all of them`,
    );
  }
  // A replica would otherwise redirect each read to its primary.
  if (primary !== own) await send('READONLY');
}

function pollingReason(info: string, setting: unknown): string | undefined {
  const events: unknown = Array.isArray(setting) ? setting[1] : undefined;
  if (typeof events !== 'string') return "CONFIG GET doesn't show whether it sends keyspace notifications";
  if (
    !events.includes('K') ||
    !(events.includes('A') || EVENT_CLASSES.every((name) => events.includes(name)))
  )
    return "it doesn't send all keyspace notifications (CONFIG SET notify-keyspace-events KEA)";
  return /^# Commandstats/im.test(info) ? undefined : "INFO doesn't show commands such as SWAPDB";
}
