import { FunctionError } from '../../../function.js';
import { phrase } from '../../../phrase.js';
import { normalizeInt } from '../../../values.js';
import { goFunction } from '../signature.js';

/** Each operation has a fast version for safe integers and an exact version for the rest of the 64-bit range. */
const OPERATIONS: readonly [
  name: string,
  fast: (a: number, b: number) => number,
  exact: (a: bigint, b: bigint) => bigint,
][] = [
  ['add', (a, b) => a + b, (a, b) => a + b],
  ['sub', (a, b) => a - b, (a, b) => a - b],
  ['mul', (a, b) => a * b, (a, b) => a * b],
  ['div', (a, b) => Math.trunc(a / b), (a, b) => a / b],
  ['mod', (a, b) => a % b, (a, b) => a % b],
];

/** Like Go's int, results wrap around at 64 bits. */
export const arithmeticBuiltins = OPERATIONS.map(([name, fast, exact]) =>
  goFunction(name, ['int', 'int'], (_, args) => {
    const [a, b] = args as readonly [number | bigint, number | bigint];
    if ((name === 'div' || name === 'mod') && (b === 0 || b === 0n))
      throw new FunctionError(phrase`runtime error: integer divide by zero`);
    if (typeof a === 'number' && typeof b === 'number') {
      const result = fast(a, b);
      // Adding 0 turns -0 into 0.
      if (Number.isSafeInteger(result)) return result + 0;
    }
    return normalizeInt(BigInt.asIntN(64, exact(BigInt(a), BigInt(b))));
  }),
);
