import { test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.ts';
import { peer } from '../../support/peers.ts';
import { expectServerToStayRemoved, rebuildIn } from './emergency-edit.ts';
import { LAN_TEST_TIMEOUT_MS } from './lan.ts';

// The nightly run has the other orders of the starts.
test.skipIf(!canEnterMachine() || peer('nginx') === undefined)(
  'docs/how-to/recover.md: a server that was removed by hand stays removed while the cluster is rebuilt',
  { timeout: LAN_TEST_TIMEOUT_MS },
  () => expectServerToStayRemoved(rebuildIn(['b', 'c'])),
);
