import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { parseRevocationList } from '../../../../src/server/listener/revocation.ts';
import { REVOKES_4, REVOKES_NONE } from '../../../support/fixtures/revocation-lists.ts';

const clock = new NodeClock();
const DER = Buffer.from(REVOKES_4.replace(/-----.*-----/g, ''), 'base64');

test('the serial numbers are read from PEM and DER', async () => {
  expect(await parseRevocationList(Buffer.from(REVOKES_4), clock)).toEqual(new Set(['4']));
  expect(await parseRevocationList(DER, clock)).toEqual(new Set(['4']));
  expect(await parseRevocationList(Buffer.from(REVOKES_NONE), clock)).toEqual(new Set());
  // A file with the lists of several CAs.
  expect(await parseRevocationList(Buffer.from(`${REVOKES_NONE}\n${REVOKES_4}`), clock)).toEqual(
    new Set(['4']),
  );
});

test('yields to the event loop while a long list is decoded', async () => {
  const long = Buffer.from(REVOKES_4.replace('\n', '\n'.repeat(2 ** 20)));
  let yields = 0;
  const yielding = {
    yield: async () => {
      yields++;
    },
  };
  expect(await parseRevocationList(long, yielding)).toEqual(new Set(['4']));
  expect(yields).toBeGreaterThanOrEqual(16);
});

test.each([
  ['nothing', Buffer.alloc(0)],
  ['text', Buffer.from('no list\n')],
  ['a certificate', Buffer.from(REVOKES_4.replaceAll('X509 CRL', 'CERTIFICATE'))],
  ['a truncated list', DER.subarray(0, 60)],
  ['a second list without an end', Buffer.from(REVOKES_NONE + REVOKES_4.slice(0, 200))],
])('%s is rejected', async (_what, bytes) => {
  await expect(parseRevocationList(bytes, clock)).rejects.toThrow(
    /not a certificate revocation list|truncated/,
  );
});

test('damaged lists are read or rejected, but never crash or hang', async () => {
  await fc.assert(
    fc.property(fc.nat(DER.length - 1), fc.nat(255), async (at, value) => {
      const damaged = Buffer.from(DER);
      damaged[at] = value;
      try {
        return (await parseRevocationList(damaged, clock)).size <= DER.length;
      } catch (error) {
        return /revocation list|truncated/.test(String(error));
      }
    }),
  );
});
