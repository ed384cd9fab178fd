import { expect, test } from 'vitest';
import { apiVersions } from '../../../../src/server/methods/versions.ts';

test('since 3.6, etcd also reports the version of its data', () => {
  expect(apiVersions('3.6.17')).toEqual({ server: '3.6.17', cluster: '3.6.0', storage: '3.6.0' });
  expect(apiVersions('3.4.23')).toEqual({ server: '3.4.23', cluster: '3.4.0' });
});
