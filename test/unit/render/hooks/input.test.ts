import { describe, expect, test } from 'vitest';
import { type HookInput, hookEnvironment, toJsonLines } from '../../../../src/render/hooks/input.ts';
import { put } from './events.ts';

describe('the environment of a run', () => {
  const input = (value: string, key = '/k'): HookInput => ({
    revision: 1,
    count: 1,
    events: [{ ...put(key, 1, value), createRevision: 1 }],
  });

  test('contains the raw value, up to 64 KiB', () => {
    const value = 'é'.repeat(32 * 1024);
    expect(hookEnvironment(input(value)).ETCD_WATCH_VALUE).toBe(value);
    expect(hookEnvironment(input(`${value}x`))).not.toHaveProperty('ETCD_WATCH_VALUE');
    expect(hookEnvironment(input('a\0b'))).not.toHaveProperty('ETCD_WATCH_VALUE');
    expect(hookEnvironment(input('v', '/a\0'))).not.toHaveProperty('ETCD_WATCH_KEY');
  });

  test("leaves values that don't fit into a variable to standard input", () => {
    expect(JSON.parse([...toJsonLines(input('a\0b'))].join(''))).toEqual({
      type: 'put',
      action: 'set',
      key: '/k',
      value: 'a\0b',
      modRevision: 1,
      createRevision: 1,
    });
  });
});

test('standard input is encoded one event at a time', () => {
  const unread = {
    ...put('/b'),
    get value(): string {
      throw new Error('encoded too early');
    },
  };
  const [first = ''] = toJsonLines({ revision: 1, count: 2, events: [put('/a'), unread] });
  expect(JSON.parse(first).key).toBe('/a');
});
