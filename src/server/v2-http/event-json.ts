import { toBytes } from '../../lib/index.ts';
import { goJsonString } from '../../lib/text/index.ts';
import type { V2Event, V2Node } from '../../store/v2/index.ts';

/** The characters of JSON that are generated and sent in one iteration of the event loop. */
const CHUNK_LENGTH = 64 * 1024;

/** Formats an event as etcd does, in chunks of limited size, because a directory may contain a million nodes. */
export function* eventJson(event: V2Event, nowMs: number): Generator<string, void, void> {
  let text = `{"action":"${event.action}","node":`;
  /** The open directories, innermost last, with the number of nodes that have been written. */
  const open: { readonly node: V2Node; written: number }[] = [];
  const begin = (node: V2Node) => {
    text += nodePrefix(node, nowMs);
    if (node.nodes === undefined || node.nodes.length === 0) text += nodeSuffix(node);
    else open.push({ node, written: 0 });
  };
  begin(event.node);
  for (let inner = open.at(-1); inner !== undefined; inner = open.at(-1)) {
    const next = inner.node.nodes?.[inner.written];
    if (next === undefined) {
      text += `]${nodeSuffix(inner.node)}`;
      open.pop();
    } else {
      text += inner.written++ === 0 ? ',"nodes":[' : ',';
      begin(next);
    }
    if (text.length >= CHUNK_LENGTH) {
      yield text;
      text = '';
    }
  }
  if (event.previous !== undefined) {
    // An expired node has no remaining TTL, even if the clocks of the members differ.
    const referenceMs = event.action === 'expire' ? Number.POSITIVE_INFINITY : nowMs;
    text += `,"prevNode":${nodePrefix(event.previous, referenceMs)}${nodeSuffix(event.previous)}`;
  }
  yield `${text}}\n`;
}

/** The fields of a node that precede its children. The root has no key. */
function nodePrefix({ path, value, isDirectory, expiresAtMs }: V2Node, nowMs: number): string {
  let fields = '';
  if (path !== '/') fields += `,"key":${quoteBytes(toBytes(path))}`;
  if (value !== undefined) fields += `,"value":${quoteBytes(value)}`;
  if (isDirectory) fields += ',"dir":true';
  if (expiresAtMs !== undefined) {
    fields += `,"expiration":${goJsonString(goTime(expiresAtMs))}`;
    const ttl = Math.ceil((expiresAtMs - nowMs) / 1_000);
    if (ttl > 0) fields += `,"ttl":${ttl}`;
  }
  return `{${fields.slice(1)}`;
}

/** As in Go, invalid UTF-8 is replaced with U+FFFD. */
function quoteBytes(bytes: Buffer): string {
  return goJsonString(bytes.toString('utf8'));
}

function nodeSuffix({ modifiedIndex, createdIndex }: V2Node): string {
  return createdIndex === 0 ? '}' : `,"modifiedIndex":${modifiedIndex},"createdIndex":${createdIndex}}`;
}

/** Go's time.RFC3339Nano, in UTC: without zeros at the end of the fraction. */
export function goTime(unixMs: number): string {
  return new Date(unixMs).toISOString().replace(/\.?0*Z$/, 'Z');
}
