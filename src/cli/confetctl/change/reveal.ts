import { flag } from '../../../lib/flags/index.ts';

/** For the commands that have a host examine a change before they store it. */
export const REVEAL_FLAG = {
  reveal: flag.boolean('show sensitive text of the checks; for root on the host of the endpoint'),
};

/** For an answer without `mayReveal` to a request with `reveal`. A daemon that knows the field would have refused it. */
export const REVEAL_UNKNOWN =
  'the daemon at this endpoint is too old for --reveal: upgrade it, or write the keys into a file, and run confetd validate --mock FILE --reveal on its host';
