import { expect, test } from 'vitest';
import { installationIdOf } from '../../../../src/main/daemon/installation-id.ts';

const DEFAULT_CLUSTER = 0xcdf818194e3a8c32n;

test.each([
  [DEFAULT_CLUSTER, 'http://localhost:2379', 'http://[::1]:2380', 'abc'],
  [DEFAULT_CLUSTER, 'http://0.0.0.0:2379', 'http://localhost:2380', undefined],
  [DEFAULT_CLUSTER, 'http://localhost:2379', 'http://10.0.0.1:2380', undefined],
  [1n, 'http://localhost:2379', 'http://localhost:2380', undefined],
])('the cluster %s that listens on %s and %s has the installation ID %s', (clusterId, client, peer, id) => {
  const flags = { 'listen-client-urls': [client], 'listen-peer-urls': [peer] };
  expect(installationIdOf({ clusterId, directoryId: 0xabcn }, flags)).toBe(id);
});
