import { ConfetdError, messageOf } from '../../../lib/index.js';
import type { HttpRequest, HttpResponse, SendHttp } from '../../../lib/io/index.js';
import { isRecord, parseJson } from '../../../lib/text/index.js';
import { parseEntry, type RegisteredMember } from './members.js';

const REQUEST_TIMEOUT_MS = 5_000;
/** A connection that was lost without notice is noticed after this time. */
const WAIT_TIMEOUT_MS = 60_000;
/** Far more members than a cluster should have. */
const MAX_SIZE = 1_000;

const KEY_NOT_FOUND = 100;
const NODE_EXISTS = 105;

/** The service can't be reached or can't answer at the moment. */
export class TemporaryFailure extends Error {}

/** What is registered under a token. */
export interface Registrations {
  /** The number of members that the cluster begins with. */
  readonly size: number;
  /** In the order of their registration. */
  readonly members: readonly RegisteredMember[];
  /** The service's index when it answered. */
  readonly index: number;
}

/** A node of etcd's v2 API, as far as it matters here. */
interface Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

interface NodeAnswer {
  readonly node: Node;
  readonly children: readonly Node[];
  /** The service's index when it answered. */
  readonly index: number;
}

type Answer = NodeAnswer | { readonly errorCode: number; readonly message: string };

/**
 * A directory of etcd's v2 API in which the members of a new cluster register. Requests fail with a {@link
 * TemporaryFailure} or, if repeating them doesn't help, with `usage`.
 */
export class DiscoveryToken {
  readonly #url: URL;
  readonly #send: SendHttp;
  readonly #signal: AbortSignal;

  /** Fails with `usage` if the URL is invalid. */
  constructor(url: string, send: SendHttp, signal: AbortSignal) {
    if (!/^https?:\/\/[^/]+\/+[^/]/.test(url) || !URL.canParse(url)) {
      throw new ConfetdError(
        'usage',
        `--discovery ${url}: expected the URL of a token, such as http://10.0.0.1:2379/v2/keys/discovery/TOKEN`,
      );
    }
    this.#url = new URL(url);
    this.#url.pathname = this.#url.pathname.replace(/\/+$/, '');
    this.#send = send;
    this.#signal = signal;
  }

  /** The URL for messages, without a password. */
  get shown(): string {
    const shown = new URL(this.#url);
    shown.password = '';
    return shown.href;
  }

  async read(): Promise<Registrations> {
    const plain = 'quorum=false&recursive=false&sorted=false';
    const found = await this.#ask(`/_config/size?${plain}`);
    if ('errorCode' in found) throw this.#withoutSize(found);
    const size = /^\d+$/.test(found.node.value) ? Number(found.node.value) : 0;
    if (size < 1 || size > MAX_SIZE) {
      throw new ConfetdError(
        'usage',
        `discovery: ${this.shown}/_config/size is ${JSON.stringify(found.node.value.slice(0, 100))}: expected the number of members that the cluster begins with`,
      );
    }
    const listed = await this.#ask(`?${plain}`);
    if ('errorCode' in listed) throw this.#refused(listed.message);
    const entries = listed.children
      .filter(({ key }) => !idOf(key).startsWith('_'))
      .sort((a, b) => a.createdIndex - b.createdIndex);
    const members = entries.slice(0, size).map(({ key, value }) => this.#memberOf(idOf(key), value));
    return {
      size,
      members,
      index: Math.max(listed.index, ...entries.map(({ createdIndex }) => createdIndex)),
    };
  }

  /** Registers a member and waits until the service lists it. Does nothing if its entry exists. */
  async register(id: string, value: string): Promise<void> {
    const answer = await this.#ask(`/${id}?prevExist=false`, { method: 'PUT', form: { value } });
    if ('errorCode' in answer) {
      if (answer.errorCode === NODE_EXISTS) return;
      throw this.#refused(answer.message);
    }
    // A service with several members may answer reads from one that is behind.
    await this.#wait(`/${id}?recursive=false&wait=true&waitIndex=${answer.node.createdIndex}`);
  }

  /** Waits for a registration after the index, or for a limited time. Returns false if the service didn't wait. */
  async changed(index: number): Promise<boolean> {
    const answer = await this.#wait(`?recursive=true&wait=true&waitIndex=${index + 1}`);
    if (answer === undefined) return true;
    return 'node' in answer && answer.node.modifiedIndex > index;
  }

  /** Not being able to wait is no failure: a proxy may end long requests. The next read tells whether there is one. */
  async #wait(target: string): Promise<Answer | TemporaryFailure | undefined> {
    try {
      return await this.#exchange(target, { method: 'GET', timeoutMs: WAIT_TIMEOUT_MS });
    } catch (error) {
      if (error instanceof TemporaryFailure) return error;
      throw error;
    }
  }

  async #ask(
    target: string,
    request: Pick<HttpRequest, 'method' | 'form'> = { method: 'GET' },
  ): Promise<Answer> {
    const answer = await this.#exchange(target, { ...request, timeoutMs: REQUEST_TIMEOUT_MS });
    if (answer === undefined) throw new TemporaryFailure(`no response in ${REQUEST_TIMEOUT_MS / 1_000} s`);
    return answer;
  }

  /** `target` is a path and a query below the token. Resolves with undefined if the time is up. */
  async #exchange(target: string, request: Omit<HttpRequest, 'url'>): Promise<Answer | undefined> {
    const url = new URL(this.#url);
    const [path = '', query = ''] = target.split('?');
    url.pathname += path;
    url.search = query;
    const response = await this.#send({ ...request, url }, this.#signal).catch((error) => {
      this.#signal.throwIfAborted();
      throw new TemporaryFailure(messageOf(error), { cause: error });
    });
    return response && this.#answerOf(response);
  }

  #answerOf({ status, headers, text }: HttpResponse): Answer {
    if (status >= 500 || status === 429) throw new TemporaryFailure(`it answered with status ${status}`);
    const body = parseJson(text);
    const index = Number(headers['x-etcd-index'] ?? 0);
    if (isRecord(body)) {
      const { node, errorCode, message, cause } = body;
      if (isRecord(node)) {
        const children = Array.isArray(node.nodes) ? node.nodes.filter(isRecord).map(nodeOf) : [];
        return { node: nodeOf(node), children, index: Number.isSafeInteger(index) ? index : 0 };
      }
      if (typeof errorCode === 'number')
        return { errorCode, message: JSON.stringify({ errorCode, message, cause }).slice(0, 200) };
    }
    throw this.#refused(`status ${status}, ${JSON.stringify(text.slice(0, 100))}`);
  }

  #withoutSize({ errorCode, message }: Exclude<Answer, NodeAnswer>): ConfetdError {
    if (errorCode !== KEY_NOT_FOUND) return this.#refused(message);
    return new ConfetdError(
      'usage',
      `discovery: the token ${this.shown} has no size: first set the number of members that the cluster begins with: curl -X PUT ${this.shown}/_config/size -d value=3`,
    );
  }

  #refused(answer: string): ConfetdError {
    return new ConfetdError(
      'usage',
      `discovery: ${this.shown} answered ${answer}: expected a directory of etcd's v2 API; compare --discovery with the URL for which you set _config/size, and start an etcd that serves it with --enable-v2`,
    );
  }

  #memberOf(id: string, value: string): RegisteredMember {
    const member = parseEntry(id, value);
    if (member !== undefined) return member;
    throw new ConfetdError(
      'usage',
      `discovery: ${this.shown}/${id} is ${JSON.stringify(value.slice(0, 100))}: expected NAME=http://HOST:PORT; delete it if it isn't a member: curl -X DELETE ${this.shown}/${id}`,
    );
  }
}

function idOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

function nodeOf(node: Readonly<Record<string, unknown>>): Node {
  const { key, value, createdIndex, modifiedIndex } = node;
  return {
    key: typeof key === 'string' ? key : '',
    value: typeof value === 'string' ? value : '',
    createdIndex: typeof createdIndex === 'number' ? createdIndex : 0,
    modifiedIndex: typeof modifiedIndex === 'number' ? modifiedIndex : 0,
  };
}
