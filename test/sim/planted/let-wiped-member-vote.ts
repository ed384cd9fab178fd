import { Refusal } from '../../../src/proto/generated/peer.js';
import type { PeerHost } from '../../../src/store/transport/types.js';
import type { Planted } from './types.js';

/** Members don't remember each other's data directories, so one that lost its disk is admitted again. */
export const letWipedMemberVote: Planted = {
  name: 'let a wiped member vote',
  profile: 'membership',
  seeds: 40,
  sabotage: (ports) => ({
    ...ports,
    network: {
      call: (url, request, timeoutMs) => ports.network.call(url, request, timeoutMs),
      transport: ports.network.transport,
      connect: (host) => ports.network.connect(forgetful(host)),
    },
  }),
};

function forgetful(host: PeerHost): PeerHost {
  return {
    get hello() {
      return host.hello;
    },
    memberName: (id) => host.memberName(id),
    admit: () => Promise.resolve(Refusal.ADMITTED),
    onRejected: (by, refusal) => host.onRejected(by, refusal),
    receive: (messages) => host.receive(messages),
    unreachable: (id) => host.unreachable(id),
    snapshotSent: (to, succeeded) => host.snapshotSent(to, succeeded),
    openSnapshot: () => host.openSnapshot(),
    receiveSnapshot: (message, chunks) => host.receiveSnapshot(message, chunks),
    handleCall: async (request) => {
      const response = await host.handleCall(request);
      if (response.kind?.$case !== 'description') return response;
      return { ...response, kind: { ...response.kind, value: { ...response.kind.value, instance: 0n } } };
    },
  };
}
