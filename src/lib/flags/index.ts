/** TODO: what it is, what it guarantees, where to start reading. */

export { type FlagSet, flag } from './flag.js';
export {
  convert,
  type FlagValues,
  flagOf,
  type GivenFlags,
  namesOf,
  parseFlags,
  visibleNames,
  wholeNumber,
} from './flags.js';
export { type Origin, type Settings, settle } from './settings.js';
export { flagLines } from './usage.js';
