import type { GoJson } from '../../../lib/text/index.js';
import { jsonLine } from '../../output/json-line.js';
import type { Globals } from './globals.js';
import type { KeyNode, KeysResponse } from './keys-api.js';

/** Formats a response as etcdctl does with --output. */
export function formatResponse(response: KeysResponse, format: Globals['output']): string {
  const { action, node, prevNode, index } = response;
  if (format === 'json') {
    return jsonLine({
      action,
      node: nodeJson(node),
      prevNode: prevNode === undefined ? null : nodeJson(prevNode),
    });
  }
  const previous = `PrevNode.Value: ${prevNode?.value ?? ''}\n`;
  const value = `${node.value ?? ''}\n`;
  if (format === 'simple') return action === 'delete' ? previous : value;
  return [
    `Key: ${node.key ?? ''}\n`,
    `Created-Index: ${node.createdIndex ?? 0}\n`,
    `Modified-Index: ${node.modifiedIndex ?? 0}\n`,
    prevNode === undefined ? '' : previous,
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
