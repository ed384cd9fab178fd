import { expect, test } from 'vitest';
import { ANONYMOUS } from '../../../../../src/store/auth/types.ts';
import { decodeRequest, encodeRequest } from '../../../../../src/store/member/log/entry-codec.ts';

const ID = { member: 2n ** 64n - 1n, boot: 2, sequence: 2 ** 40 };
const ORIGIN = { timeMs: 5, user: '', certificate: '', authRevision: 0, byMember: false };

test('a decoded request refers to the data of its entry', () => {
  const value = {
    key: Buffer.from('key'),
    value: Buffer.from('value'),
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  const principal = { ...ANONYMOUS, user: 'alice', certificate: 'proxy' };
  const data = encodeRequest(ID, { $case: 'put', value }, principal, 5);
  const decoded = decodeRequest(data);
  expect(decoded).toEqual({
    id: ID,
    kind: { $case: 'put', value },
    origin: { ...ORIGIN, user: 'alice', certificate: 'proxy' },
  });
  data.write('other', data.indexOf('value'));
  expect(decoded.kind).toMatchObject({ value: { value: Buffer.from('other') } });
});

test("doesn't take over a time that the principal has", () => {
  const principal = { ...ANONYMOUS, timeMs: 7 };
  const data = encodeRequest(ID, { $case: 'leaseRevoke', value: { ID: 7n } }, principal, 5);
  expect(decodeRequest(data).origin).toEqual(ORIGIN);
});
