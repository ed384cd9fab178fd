import { expect, test } from 'vitest';
import { NodeRandom } from '../../../../../src/lib/node/random.ts';
import { withoutVolatile } from '../../../../../src/lib/text/volatile.ts';
import { Redactions } from '../../../../../src/render/desired/sensitive/redactions.ts';

const create = () => new Redactions(new NodeRandom());

test('messages that were built around redacted texts are restored exactly', () => {
  const redactions = create();
  const message = (first: string, second: string) => ({
    errors: [`failed: ${first}\nand ${second}.`],
    at: 1,
  });
  const redacted = message(
    redactions.redact('/a', 'a.conf:2: $& one', 'a.conf:2'),
    redactions.redact('/a', 'two'),
  );
  expect(redacted.errors[0]).toMatch(/^failed: a\.conf:2: \[redacted [^\]]+\]\nand \[redacted [^\]]+\]\.$/);
  expect(redactions.reveal(redacted)).toEqual(message('a.conf:2: $& one', 'two'));
});

test('a repeated failure keeps its reference, which differs from that of another file', () => {
  const redactions = create();
  const first = redactions.redact('/a', '07:23:51 bad');
  expect(redactions.redact('/a', '07:23:59 bad')).toBe(first);
  expect(redactions.reveal(first)).toBe('07:23:59 bad');
  expect(redactions.redact('/a', '07:23:59 worse')).not.toBe(first);
  expect(redactions.redact('/b', '07:23:59 bad')).not.toBe(first);
});

test('the same failure on two hosts counts as one', () => {
  expect(withoutVolatile(create().redact('/a', 'bad'))).toBe(withoutVolatile(create().redact('/a', 'bad')));
});

test('memory is bounded, and a failure that is retried stays', () => {
  const redactions = create();
  const [evicted, retried] = [redactions.redact('/a', 'once'), redactions.redact('/b', 'again')];
  for (let count = 0; count < 100; count++) {
    redactions.redact(`/c${count}`, '-'.repeat(60_000));
    redactions.redact('/b', 'again');
  }
  expect(redactions.reveal(evicted)).toContain('no longer in memory');
  expect(redactions.reveal(retried)).toBe('again');
});
