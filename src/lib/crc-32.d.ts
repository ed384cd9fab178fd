// The package has types only for its main module, which has the same functions.
declare module 'crc-32/crc32c.js' {
  import * as functions from 'crc-32';

  export default functions;
}
