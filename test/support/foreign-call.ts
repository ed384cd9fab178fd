import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PeerRequest, PeerService } from '../../src/proto/generated/peer.ts';
import { framed } from '../../src/proto/index.ts';

/** curl's arguments for calling a peer port as a member of another cluster, at `address`. Writes the request into `directory`. */
export function foreignCall(peerUrl: string, address: string, directory: string): readonly string[] {
  const hello = { clusterId: 1n, memberId: 2n, references: [3n], peerUrls: [`http://${address}`] };
  const path = join(directory, 'request');
  const request = PeerRequest.encode(PeerRequest.fromPartial({ hello, to: 4n })).finish();
  writeFileSync(path, framed(Buffer.from(request)), { mode: 0o644 });
  return [
    ...['--http2-prior-knowledge', '-H', 'content-type: application/grpc', '--data-binary', `@${path}`],
    peerUrl + PeerService.call.path,
  ];
}
