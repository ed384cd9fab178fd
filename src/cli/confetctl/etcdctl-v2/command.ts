import { messageOf } from '../../../lib/index.ts';
import { retryFor } from '../../../lib/io/index.ts';
import type { GoJson } from '../../../lib/text/index.ts';
import { type Command as CommandFor, commandsFor } from '../../command-set.ts';
import { failure } from '../../exit-error.ts';
import { jsonLine } from '../../output/json-line.ts';
import { srvEndpoints } from '../../srv-discovery.ts';
import type { CliDeps } from '../invocation/deps.ts';
import { loadTlsOptions } from '../invocation/globals.ts';
import { lineReader } from '../invocation/lines.ts';
import { promptPassword } from '../invocation/password.ts';
import { V2Client } from './client.ts';
import { badArguments, EXIT, RequestError } from './errors.ts';
import type { Globals } from './globals.ts';
import { httpSender } from './http.ts';
import type { KeyNode, KeysResponse } from './keys-api.ts';
import { listMembers } from './members-api.ts';

/** One run of one command. */
export class V2Invocation {
  readonly args: readonly string[];
  readonly globals: Globals;
  readonly deps: CliDeps;
  /** Reads the next line of standard input. */
  readonly readLine: () => Promise<string>;

  constructor(args: readonly string[], globals: Globals, deps: CliDeps) {
    this.args = args;
    this.globals = globals;
    this.deps = deps;
    this.readLine = lineReader(deps.stdin);
  }

  /** Creates the client. Unless --no-sync is set, it also learns the endpoints that the members publish. */
  async client(): Promise<V2Client> {
    const client = await this.clientWithoutSync();
    const trace = this.#trace;
    if (!this.globals['no-sync']) {
      await trace?.(`start to sync cluster using endpoints(${client.endpoints.join(',')})\n`);
      try {
        const members = await listMembers(client);
        client.addEndpoints(members.flatMap(({ clientURLs }) => clientURLs));
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        // Other errors are ignored: a server has responded, so the command's own request may still succeed.
        if (error.info.unreachable === true) throw error.toExitError(EXIT.badConnection);
      }
      await trace?.(`got endpoints(${client.endpoints.join(',')}) after sync\n`);
    }
    await trace?.(`Cluster-Endpoints: ${client.endpoints.join(', ')}\n`);
    return client;
  }

  async clientWithoutSync(): Promise<V2Client> {
    const { globals, deps } = this;
    const { 'ca-file': cacert, 'cert-file': cert, 'key-file': key, 'discovery-srv': domain } = globals;
    const credentials = this.#readCredentials();
    const tlsFlags = { cacert: 'ca-file', cert: 'cert-file', key: 'key-file' };
    const fail = (error: unknown): never => {
      throw failure(messageOf(error));
    };
    const dialTimeoutMs = globals['dial-timeout'];
    const discover = () => retryFor(deps.clock, dialTimeoutMs, () => srvEndpoints(globals, deps.dns));
    const client = new V2Client({
      endpoints: domain === '' ? globals.endpoints : await discover().catch(fail),
      clock: deps.clock,
      timeoutMs: globals.timeout,
      totalTimeoutMs: globals['total-timeout'],
      sendHttp: httpSender(
        await loadTlsOptions({ cacert, cert, key }, deps, tlsFlags).catch(fail),
        deps.clock,
      ),
      hasCertificates: cacert !== '' || cert !== '',
      credentials: await credentials,
      trace: this.#trace,
    });
    if (dialTimeoutMs > 0) await client.waitForEndpoint(dialTimeoutMs);
    return client;
  }

  /** Prints a response in the format of --output. */
  print(response: KeysResponse): Promise<void> {
    return this.deps.stdout(Buffer.from(formatResponse(response, this.globals.output)));
  }

  /** Returns `user:password` from --username, and prompts for the password if it is missing. */
  async #readCredentials(): Promise<string | undefined> {
    const { username } = this.globals;
    if (username === '' || username.includes(':')) return username || undefined;
    return `${username}:${await promptPassword(this, 'Password: ')}`;
  }

  get #trace() {
    return this.globals.debug ? (line: string) => this.deps.stderr(line) : undefined;
  }
}

export type V2Command = CommandFor<V2Invocation>;
export const command = commandsFor<V2Invocation>();

export function keyArgument({ args: [key] }: V2Invocation): string {
  if (key === undefined) throw badArguments('key required');
  return key;
}

/** Formats a response as etcdctl does with --output. */
function formatResponse(response: KeysResponse, format: Globals['output']): string {
  const { action, node, prevNode, index } = response;
  if (format === 'json')
    return jsonLine({ action, node: nodeJson(node), prevNode: prevNode ? nodeJson(prevNode) : null });
  const previous = `PrevNode.Value: ${prevNode?.value ?? ''}\n`;
  const value = `${node.value ?? ''}\n`;
  if (format === 'simple') return action === 'delete' ? previous : value;
  return [
    `Key: ${node.key ?? ''}\n`,
    `Created-Index: ${node.createdIndex ?? 0}\n`,
    `Modified-Index: ${node.modifiedIndex ?? 0}\n`,
    prevNode ? previous : '',
    `TTL: ${node.ttl ?? 0}\n`,
    `Index: ${index}\n`,
    action === 'delete' ? '' : `\n${value}`,
  ].join('');
}

/** Unlike the server, etcdctl writes fields that are empty. */
function nodeJson(node: KeyNode): GoJson {
  return {
    key: node.key ?? '',
    dir: node.dir || undefined,
    value: node.value ?? '',
    nodes: node.nodes?.map(nodeJson) ?? null,
    createdIndex: node.createdIndex ?? 0,
    modifiedIndex: node.modifiedIndex ?? 0,
    expiration: node.expiration,
    ttl: node.ttl || undefined,
  };
}
