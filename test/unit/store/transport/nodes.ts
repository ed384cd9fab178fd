import { onTestFinished } from 'vitest';
import { type NodeOptions, PeerNode } from './harness.ts';

/** A member's transport, which is closed after the test. */
export async function start(id: bigint, options?: NodeOptions): Promise<PeerNode> {
  const node = await PeerNode.start(id, options);
  onTestFinished(() => node.close());
  return node;
}

/** Members 1 and 2, which know each other. */
export async function pair(options?: NodeOptions): Promise<[PeerNode, PeerNode]> {
  const nodes = [await start(1n, options), await start(2n, options)] as [PeerNode, PeerNode];
  nodes[0].transport.setPeers([{ id: 2n, peerUrls: [nodes[1].port.url] }]);
  nodes[1].transport.setPeers([{ id: 1n, peerUrls: [nodes[0].port.url] }]);
  return nodes;
}
