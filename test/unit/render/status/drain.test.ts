import { expect, it } from 'vitest';
import { combine } from '../../../../src/render/status/drain.js';

const STOPPED = { state: 'drained', reason: "haproxy isn't running" } as const;

it('a stopped load balancer is the reason for a drain only if no other one was observed', () => {
  expect(combine([STOPPED])).toEqual(STOPPED);
  expect(combine([STOPPED, { state: 'drained' }])).toEqual({ state: 'drained', reason: '' });
});
