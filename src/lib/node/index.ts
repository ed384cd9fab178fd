/** The real clock, memory and randomness: implementations of the interfaces in ../io/. */

export { NodeClock } from './clock.js';
export { NodeMemory } from './memory.js';
export { NodeRandom } from './random.js';
