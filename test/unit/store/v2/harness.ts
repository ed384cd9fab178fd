import { byteStringToUtf8, utf8ToByteString } from '../../../../src/lib/bytes.ts';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import type { Sliced } from '../../../../src/lib/sliced.ts';
import { V2Request, V2Request_Kind } from '../../../../src/proto/generated/member.ts';
import { Lessor } from '../../../../src/store/lease/lessor.ts';
import type { Backend } from '../../../../src/store/mvcc/backend/backend.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import { applyChange } from '../../../../src/store/v2/change.ts';
import { V2Error } from '../../../../src/store/v2/errors.ts';
import { readNode } from '../../../../src/store/v2/list.ts';
import type { V2Context, V2Event, V2Node } from '../../../../src/store/v2/types.ts';
import { openStore, slicedEntry } from '../mvcc/harness.ts';

/** The options of a change, as a client gives them. */
export interface Options {
  readonly value?: string;
  readonly dir?: boolean;
  readonly recursive?: boolean;
  readonly refresh?: boolean;
  readonly prevExist?: boolean;
  readonly prevValue?: string;
  readonly prevIndex?: number;
  readonly ttl?: number;
}

/** Expirations are shown as seconds after this time. */
const NOW_MS = 1_800_000_000_000;

export function toRequest(
  kind: V2Request_Kind,
  path: string,
  { value, prevValue, ttl, ...rest }: Options,
): V2Request {
  return V2Request.fromPartial({
    ...rest,
    kind,
    path: Buffer.from(path),
    ...(value === undefined ? {} : { value: Buffer.from(value) }),
    ...(prevValue === undefined ? {} : { prevValue: Buffer.from(prevValue) }),
    ...(ttl === undefined ? {} : { ttl: { seconds: ttl, expiresAtMs: NOW_MS + ttl * 1_000 } }),
  });
}

/** A store with leases, and a v2 API that formats each response as one line. */
export class V2Store {
  readonly store: Store;
  readonly lessor: Lessor;

  constructor({
    clock = new NodeClock(),
    backend,
    sliceRows,
  }: { clock?: Clock; backend?: Backend; sliceRows?: number } = {}) {
    this.store = openStore(backend, clock, sliceRows);
    this.lessor = new Lessor({ clock, minTtlSeconds: 2 });
    this.lessor.load(this.store);
  }

  put(path: string, options: Options = {}): Promise<string> {
    return this.change(toRequest(V2Request_Kind.SET, path, options));
  }

  post(path: string, options: Options = {}): Promise<string> {
    return this.change(toRequest(V2Request_Kind.CREATE_IN_ORDER, path, options));
  }

  delete(path: string, options: Options = {}): Promise<string> {
    return this.change(toRequest(V2Request_Kind.DELETE, path, options));
  }

  async get(path: string, recursive = false): Promise<string> {
    return await this.#format(
      this.store.withReadView((view) => readNode(view, utf8ToByteString(path), recursive)),
    );
  }

  change(request: V2Request): Promise<string> {
    return this.#format(this.apply((context) => applyChange(context, request)));
  }

  /** Applies an entry as a member does. */
  async apply<T>(work: (context: V2Context) => Sliced<T>): Promise<T> {
    const { store, lessor } = this;
    let result: { value: T } | { error: unknown } | undefined;
    await slicedEntry(store, function* (txn) {
      try {
        result = { value: yield* work({ txn, lessor }) };
      } catch (error) {
        result = { error };
      }
    });
    if (result === undefined || 'error' in result) throw result?.error;
    return result.value;
  }

  async #format(event: Promise<V2Event>): Promise<string> {
    try {
      return showEvent(await event);
    } catch (error) {
      if (!(error instanceof V2Error)) throw error;
      return `${error.errorCode} ${error.reason} @${error.index}`;
    }
  }
}

/** `set /a=1 2/3 was /a=0 2/2 @3`: the action, the node with its indexes, the node before, and the store's index. */
export function showEvent({ action, node, previous, index }: V2Event): string {
  const was = previous === undefined ? '' : ` was ${showNode(previous)}`;
  return `${action} ${showNode(node)}${was} @${index}`;
}

function showNode({ path, isDirectory, value, nodes, ...node }: V2Node): string {
  const name = byteStringToUtf8(path) + (isDirectory && path !== '/' ? '/' : '');
  const content = value === undefined ? '' : `=${value.toString()}`;
  const ttl = node.expiresAtMs === undefined ? '' : ` +${(node.expiresAtMs - NOW_MS) / 1_000}s`;
  const indexes = path === '/' ? '' : ` ${node.createdIndex}/${node.modifiedIndex}`;
  return `${name}${content}${indexes}${ttl}${nodes === undefined ? '' : ` [${nodes.map(showNode).join(', ')}]`}`;
}
