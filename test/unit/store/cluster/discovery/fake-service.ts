import type { HttpRequest, HttpResponse, SendHttp } from '../../../../../src/lib/io/http.ts';

interface Entry {
  readonly value: string;
  readonly index: number;
}

/** A discovery service in memory: one token of etcd's v2 API at `http://svc:2379/v2/keys/t`. */
export class FakeService {
  static readonly url = 'http://svc:2379/v2/keys/t';
  /** `METHOD PATH?QUERY BODY`, without the path of the token. */
  readonly requests: string[] = [];
  readonly entries = new Map<string, Entry>();
  /** Takes precedence over the service's own response: a response, an error, or undefined for none. */
  fault: ((request: HttpRequest) => HttpResponse | Error | 'timeout' | undefined) | undefined;
  #index = 3;
  #waiting: (() => void)[] = [];

  constructor(size?: string) {
    if (size !== undefined) this.put('_config/size', size);
  }

  put(name: string, value: string): Entry {
    const entry = { value, index: ++this.#index };
    this.entries.set(name, entry);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
    return entry;
  }

  readonly send: SendHttp = async (request, signal) => {
    const { method, url, form } = request;
    const name = url.pathname.replace(/^\/v2\/keys\/t\/?/, '');
    this.requests.push(`${method} ${name}${url.search}${form === undefined ? '' : ` ${form.value}`}`);
    const fault = this.fault?.(request);
    if (fault === 'timeout') return undefined;
    if (fault instanceof Error) throw fault;
    if (fault !== undefined) return fault;
    if (method === 'PUT') {
      const exists = this.entries.has(name);
      return exists
        ? this.#error(412, 105, 'Key already exists')
        : this.#node(name, this.put(name, form?.value ?? ''));
    }
    if (url.searchParams.has('wait')) {
      return await this.#change(name, Number(url.searchParams.get('waitIndex')), signal);
    }
    const entry = this.entries.get(name);
    if (name === '') return this.#listing();
    return entry === undefined ? this.#error(404, 100, 'Key not found') : this.#node(name, entry);
  };

  async #change(name: string, index: number, signal: AbortSignal): Promise<HttpResponse> {
    for (;;) {
      signal.throwIfAborted();
      const found = [...this.entries].find(
        ([entryName, entry]) => entry.index >= index && (name === '' || entryName === name),
      );
      if (found !== undefined) return this.#node(...found);
      await new Promise<void>((wake) => {
        this.#waiting.push(wake);
        signal.addEventListener('abort', () => wake(), { once: true });
      });
    }
  }

  #listing(): HttpResponse {
    const nodes = [...this.entries]
      .filter(([name]) => !name.startsWith('_'))
      .map(([name, entry]) => toNode(name, entry))
      .reverse();
    return this.#respond(200, { action: 'get', node: { key: '/t', dir: true, nodes } });
  }

  #node(name: string, entry: Entry): HttpResponse {
    return this.#respond(200, { action: 'get', node: toNode(name, entry) });
  }

  #error(status: number, errorCode: number, message: string): HttpResponse {
    return this.#respond(status, { errorCode, message, cause: '/t', index: this.#index });
  }

  #respond(status: number, body: object): HttpResponse {
    return { status, headers: { 'x-etcd-index': String(this.#index) }, text: JSON.stringify(body) };
  }
}

function toNode(name: string, { value, index }: Entry): object {
  return { key: `/t/${name}`, value, createdIndex: index, modifiedIndex: index };
}
