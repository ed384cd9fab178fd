import { expect, test } from 'vitest';
import { withPrefix } from '../../../../src/fleet/api.ts';
import { scopeOfPath } from '../../../../src/fleet/requests/keys.ts';
import { grantedScopes, scopeForKey } from '../../../../src/fleet/requests/scopes.ts';
import { Permission_Type as Type } from '../../../../src/proto/generated/etcd_auth.ts';

test('only a permission to write a whole scope of the kind names one', () => {
  const grant = (below: string, permType: Type = Type.Readwrite) => ({
    permType,
    ...withPrefix(`/_confetd/requests/${below}`),
  });
  const permissions = [
    grant('drain/a/'),
    grant('drain/b/', Type.Write),
    grant('drain/c/', Type.Read),
    grant('drain/d/x/'),
    { ...grant('drain/e/'), rangeEnd: Buffer.alloc(0) },
    grant('wait/f/'),
  ];
  expect(grantedScopes('drain', permissions)).toEqual(['a', 'b']);
});

test.each([
  ['/web/a', '/web/a'],
  ['/web/a/port', '/web/a'],
  ['/web/ab', '/web/'],
  ['/website', '/batch/'],
  [undefined, '/batch/'],
])('a request about %s is in the scope of %s', (key, path) => {
  expect(scopeForKey(['/batch/', '/web/', '/web/a'].map(scopeOfPath), key)).toBe(scopeOfPath(path));
});
