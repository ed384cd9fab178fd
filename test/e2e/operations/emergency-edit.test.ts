import { test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.js';
import { peer } from '../../support/peers.js';
import { expectServerToStayRemoved, rebuildIn } from './emergency-edit.js';
import { LAN_TEST_TIMEOUT_MS } from './lan.js';

// The nightly run has the other orders of the starts.
test.skipIf(!canEnterMachine() || peer('nginx') === undefined)(
  'docs/how-to/recover.md: a server that was removed by hand stays removed while the cluster is rebuilt',
  { timeout: LAN_TEST_TIMEOUT_MS },
  () => expectServerToStayRemoved(rebuildIn(['b', 'c'])),
);
