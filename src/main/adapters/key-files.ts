// For confetctl, which loads this only for `apply`. An import of the whole index would load all backends.
export { listKeyFiles } from '../../backends/index.ts';
