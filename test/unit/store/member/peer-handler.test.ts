import { expect, test } from 'vitest';
import { Hello } from '../../../../src/proto/generated/peer.ts';
import { MemberPeerHandler, type MemberPeerHandlerDeps } from '../../../../src/store/member/peer-handler.ts';
import { stateClosedError } from '../../../../src/store/mvcc/backend/backend.ts';

test('a peer that calls after the state was closed does not crash the stopping member', () => {
  const foreignClaims: MemberPeerHandlerDeps['foreignClaims'] = {
    onCalled: () => {
      throw stateClosedError();
    },
  };
  const handler = new MemberPeerHandler({ foreignClaims } as MemberPeerHandlerDeps);
  expect(() => handler.onCalled(Hello.create())).not.toThrow();
});
