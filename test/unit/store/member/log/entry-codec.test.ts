import { expect, it } from 'vitest';
import { ANONYMOUS } from '../../../../../src/store/auth/types.js';
import { decodeRequest, encodeRequest } from '../../../../../src/store/member/log/entry-codec.js';

const ID = { member: 2n ** 64n - 1n, boot: 2, sequence: 2 ** 40 };

it('a decoded request refers to the data of its entry', () => {
  const value = {
    key: Buffer.from('key'),
    value: Buffer.from('value'),
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  const author = { ...ANONYMOUS, user: 'alice', certificate: 'proxy' };
  const data = encodeRequest(ID, { $case: 'put', value }, author, 5);
  const decoded = decodeRequest(data);
  expect(decoded).toEqual({ id: ID, kind: { $case: 'put', value }, origin: { ...author, timeMs: 5 } });
  data.write('other', data.indexOf('value'));
  expect(decoded.kind).toMatchObject({ value: { value: Buffer.from('other') } });
});

it("doesn't take over a time that the author has", () => {
  const author = { ...ANONYMOUS, timeMs: 7 };
  const data = encodeRequest(ID, { $case: 'leaseRevoke', value: { ID: 7n } }, author, 5);
  expect(decodeRequest(data).origin).toEqual({ ...ANONYMOUS, timeMs: 5 });
});
