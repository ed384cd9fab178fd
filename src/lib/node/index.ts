/** The real clock, memory and randomness: implementations of the interfaces in ../io/. */

export { NodeClock } from './clock.ts';
export { NodeMemory } from './memory.ts';
export { NodeRandom } from './random.ts';
