import type { Action, Output, Value } from './history.ts';

/** Returned by {@link step} if a register with that value can't produce the output. */
export const IMPOSSIBLE = Symbol('impossible');

/**
 * The sequential specification of a register: returns its value after `action`. An unknown output is consistent with
 * any value.
 */
export function step(current: Value, action: Action, output: Output | undefined): Value | typeof IMPOSSIBLE {
  switch (action.kind) {
    case 'put':
      return action.value;
    case 'get':
      return output?.kind === 'found' && output.value !== current ? IMPOSSIBLE : current;
    case 'delete':
      return isConsistent(output, current !== null) ? null : IMPOSSIBLE;
    case 'compareAndSwap': {
      const swapped = current === action.expected;
      if (!isConsistent(output, swapped)) return IMPOSSIBLE;
      return swapped ? action.value : current;
    }
  }
}

function isConsistent(output: Output | undefined, changed: boolean): boolean {
  return output?.kind !== 'changed' || output.changed === changed;
}
