import * as fc from 'fast-check';
import type { Action, Operation, Output, Value } from '../../../support/linearizability/history.ts';
import { IMPOSSIBLE, step } from '../../../support/linearizability/register.ts';

export const KEY = 'k';

/** A call that takes effect at `called + before` (if `effect`), and returns `after` later (if `completes`). */
interface Plan {
  readonly action: Action;
  readonly called: number;
  readonly before: number;
  readonly after: number;
  readonly completes: boolean;
  readonly effect: boolean;
}

const value = fc.constantFrom('a', 'b', 'c');

const action: fc.Arbitrary<Action> = fc.oneof(
  fc.record({ kind: fc.constant('put' as const), value }),
  fc.record({ kind: fc.constant('get' as const) }),
  fc.record({ kind: fc.constant('delete' as const) }),
  fc.record({
    kind: fc.constant('compareAndSwap' as const),
    expected: fc.option(value, { nil: null }),
    value,
  }),
);

/** Histories of a real register: calls overlap at random; some have an unknown outcome, and some of those no effect. */
export function registerHistory(maxLength: number): fc.Arbitrary<Operation[]> {
  const plan: fc.Arbitrary<Plan> = fc.record({
    action,
    called: fc.nat(maxLength * 3),
    before: fc.nat(12),
    after: fc.nat(12),
    completes: fc.integer({ min: 0, max: 9 }).map((ten) => ten > 0),
    effect: fc.boolean(),
  });
  return fc.array(plan, { maxLength }).map(run);
}

function run(plans: readonly Plan[]): Operation[] {
  let held: Value = null;
  const point = ({ called, before }: Plan): number => called + before;
  return [...plans]
    .sort((a, b) => point(a) - point(b))
    .map((plan, index) => {
      const { action, called, after, completes, effect } = plan;
      const before = held;
      const output = answerOf(before, action);
      if (completes || effect) {
        const next = step(before, action, output);
        if (next === IMPOSSIBLE) throw new Error('a register answers what is possible');
        held = next;
      }
      const rest = completes
        ? { returned: point(plan) + after, output }
        : { returned: Number.POSITIVE_INFINITY, output: undefined };
      return { client: `c${index}`, key: KEY, action, called, ...rest };
    });
}

function answerOf(held: Value, action: Action): Output {
  switch (action.kind) {
    case 'put':
      return { kind: 'done' };
    case 'get':
      return { kind: 'found', value: held };
    case 'delete':
      return { kind: 'changed', changed: held !== null };
    case 'compareAndSwap':
      return { kind: 'changed', changed: held === action.expected };
  }
}

/** Operations with random outputs. Most such histories aren't linearizable. */
export function anyHistory(maxLength: number): fc.Arbitrary<Operation[]> {
  const operation = fc
    .record({
      action,
      called: fc.nat(12),
      took: fc.nat(8),
      found: fc.option(value, { nil: null }),
      changed: fc.boolean(),
      reportsChange: fc.boolean(),
      completes: fc.integer({ min: 0, max: 3 }).map((four) => four > 0),
    })
    .map(({ action, called, took, found, changed, reportsChange, completes }): Operation => {
      const answers: Record<Action['kind'], Output> = {
        put: { kind: 'done' },
        get: { kind: 'found', value: found },
        delete: reportsChange ? { kind: 'changed', changed } : { kind: 'done' },
        compareAndSwap: { kind: 'changed', changed },
      };
      const rest = completes
        ? { returned: called + took, output: answers[action.kind] }
        : { returned: Number.POSITIVE_INFINITY, output: undefined };
      return { client: 'c', key: KEY, action, called, ...rest };
    });
  return fc.array(operation, { maxLength });
}

/** The definition of linearizability by brute force: tries every order, with every subset of the unknown outcomes. */
export function bruteForce(operations: readonly Operation[], held: Value = null): boolean {
  if (operations.every(({ output }) => output === undefined)) return true;
  return operations.some((operation) => {
    const others = operations.filter((other) => other !== operation);
    if (others.some((other) => other.output !== undefined && other.returned < operation.called)) return false;
    const next = step(held, operation.action, operation.output);
    return next !== IMPOSSIBLE && bruteForce(others, next);
  });
}

/** Appends sequential calls that begin after all of `history`. */
export function followedBy(
  history: readonly Operation[],
  ...calls: readonly [Action, Output][]
): Operation[] {
  let time = Math.max(
    0,
    ...history.filter(({ output }) => output !== undefined).map(({ returned }) => returned),
  );
  time = Math.max(time, ...history.map(({ called }) => called));
  const more = calls.map(([action, output], index): Operation => {
    time += 2;
    return { client: `after${index}`, key: KEY, action, called: time - 1, returned: time - 0.5, output };
  });
  return [...history, ...more];
}
