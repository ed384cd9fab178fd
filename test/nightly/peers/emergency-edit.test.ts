import { describe, test } from 'vitest';
import { expectServerToStayRemoved, rebuildIn, restartIn } from '../../e2e/operations/emergency-edit.ts';
import { LAN_TEST_TIMEOUT_MS } from '../../e2e/operations/lan.ts';
import { canEnterMachine } from '../../support/new-machine.ts';
import { peer } from '../../support/peers.ts';

describe.skipIf(!canEnterMachine() || peer('nginx') === undefined)(
  'docs/how-to/recover.md: a server that was removed by hand stays removed',
  { timeout: LAN_TEST_TIMEOUT_MS },
  () => {
    test.each(['abc', 'acb', 'bac', 'bca', 'cab', 'cba'])('when the members start in the order %s', (order) =>
      expectServerToStayRemoved(restartIn(order.split('')), '--check'),
    );

    test.each(['bc', 'cb'])('when the cluster is rebuilt in the order %s', (order) =>
      expectServerToStayRemoved(rebuildIn(order.split(''))),
    );
  },
);
