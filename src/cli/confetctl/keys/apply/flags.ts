import { type FlagValues, flag } from '../../../../lib/flags/index.js';
import { EXIT } from '../../../exit-error.js';
import { MAX_TXN_OPS_FLAG } from '../bulk.js';
import { WAIT_FLAGS } from '../wait-flags.js';

export const APPLY_FLAGS = {
  prefix: flag.string('the path under which all keys of the file must be'),
  prune: flag.boolean('delete the other keys under --prefix, except those that others have leased'),
  check: flag.boolean(
    'if given, a check that can’t run fails; --check=false writes the keys without checks',
    { default: true },
  ),
  'dry-run': flag.boolean('show and check the changes without writing them'),
  'exit-code': flag.boolean(`with --dry-run: exit ${EXIT.wouldChange} if a key would change`),
  ...WAIT_FLAGS,
  batches: flag.boolean("write what exceeds one transaction in several, which isn't atomic"),
  ...MAX_TXN_OPS_FLAG,
  interval: flag.seconds('keep running: apply the output of COMMAND, and run it again after this time'),
  follow: flag.boolean(
    'keep running: apply each line that COMMAND prints, which is a JSON object with all keys',
  ),
  ttl: flag.seconds('with --interval or --follow: time after which the keys disappear if this host fails'),
};

export type ApplyFlags = FlagValues<typeof APPLY_FLAGS>;
