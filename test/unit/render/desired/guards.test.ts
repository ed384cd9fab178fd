import { describe, expect, test } from 'vitest';
import { storeOrigin } from '../../../../src/lib/index.ts';
import {
  modified,
  paused,
  type SourceInput,
  sourceBehind,
  tooFewKeys,
  unfitOutput,
} from '../../../../src/render/desired/guards.ts';
import { parsedResource } from '../../../support/definitions.ts';

describe('paused', () => {
  test.each([
    [undefined, undefined, undefined],
    [0, undefined, { code: 'Paused', all: false }],
    [200, 0, { code: 'Paused', all: true }],
    [200, 100, { code: 'Paused', until: 200, all: false }],
    [100, undefined, undefined],
    [100, 300, { code: 'Paused', until: 300, all: true }],
    [undefined, 0, { code: 'Paused', all: true }],
  ])('at 100, with its own pause until %s and that of all until %s', (own, all, expected) => {
    const pause = (until: number | undefined) =>
      until === undefined ? undefined : { author: 'alice', at: 50, until };
    expect(paused({ own: pause(own), all: pause(all), nowMs: 100 })).toEqual(
      expected && { ...expected, author: 'alice', at: 50 },
    );
  });
});

describe('sourceBehind', () => {
  const ORIGIN = storeOrigin(1n, 2);
  interface Case extends Partial<Omit<SourceInput, 'file' | 'source'>> {
    readonly file?: Partial<SourceInput['file']>;
    readonly source?: Partial<SourceInput['source']>;
  }

  // biome-ignore format: one case per line
  test.each<[string, Case, string | undefined]>([
    ['the same revision', {}, undefined],
    ['a later revision', { source: { revision: 11 } }, undefined],
    ['a copy that lags', { source: { revision: 9, newest: 10 } }, 'SourceBehind older'],
    ['a copy that lags, without a leader', { source: { revision: 9 } }, 'SourceBehind older'],
    ['an accepted source', { file: { origin: '' }, source: { revision: 1 } }, undefined],
    ['a backend without a history', { file: { origin: 'redis:a' }, source: { origin: 'redis:a', revision: 1 } }, undefined],
    ['a changed file, without a leader', { changedWhileStopped: true }, 'SourceBehind changedWhileStopped'],
    ['a changed file, while catching up', { changedWhileStopped: true, source: { newest: 11 } }, 'SourceBehind changedWhileStopped'],
    ['a changed file, after catching up', { changedWhileStopped: true, source: { newest: 10 } }, undefined],
  ])('%s', (_case, { file, source, ...rest }, expected) => {
    const input = {
      file: { origin: ORIGIN, revision: 10, ...file },
      source: { origin: ORIGIN, revision: 10, newest: undefined, ...source },
      changedWhileStopped: false,
      ...rest,
    };
    const reason = sourceBehind(input);
    expect(reason && `${reason.code} ${reason.kind}`).toBe(expected);
  });
});

describe('tooFewKeys', () => {
  test.each([
    [0, 0, undefined],
    [2, 2, undefined],
    [1, 2, { code: 'TooFewKeys', count: 1, minimum: 2, keys: ['/s'] }],
  ])('%d of %d', (count, minEntries, expected) => {
    expect(tooFewKeys({ count, minEntries, subtrees: ['/s'] })).toEqual(expected);
  });
});

describe('unfitOutput', () => {
  test.each([
    ['', true, 'EmptyOutput'],
    [' \t\r\n', true, 'EmptyOutput'],
    [' x', true, undefined],
    ['', false, undefined],
  ])('%j with refuse_empty = %s', (text, refuseEmpty, expected) => {
    expect(unfitOutput(parsedResource(`refuse_empty = ${refuseEmpty}`), Buffer.from(text))?.code).toBe(
      expected,
    );
  });
});

describe('modified', () => {
  test.each([
    [true, 'report', { code: 'Modified', detail: 'mode, content' }],
    [true, 'repair', undefined],
    [false, 'report', undefined],
  ] as const)('drift: %s, on_drift = %s', (isDrift, onDrift, expected) => {
    expect(modified({ isDrift, onDrift, differences: ['mode', 'content'] })).toEqual(expected);
  });
});
