import { type FlagValues, flag } from '../../../../../lib/flags/index.ts';
import { EXIT } from '../../../../exit-error.ts';
import { CHANGE_FLAGS } from '../../../change/flags.ts';
import { MAX_TXN_OPS_FLAG } from '../../../keys/bulk.ts';

export const APPLY_FLAGS = {
  prefix: flag.string('refuse a file that has keys outside of this path'),
  prune: flag.boolean('delete the other keys under --prefix, except those that others have leased'),
  'template-set': flag.string('also store CONFDIR/templates, for the hosts that have this --template-set'),
  confdir: flag.string('with --template-set: the directory that has conf.d and templates', { default: '.' }),
  check: flag.boolean("--check also fails if a check can't run; --check=false skips the checks", {
    default: true,
  }),
  'dry-run': flag.boolean('show and check the changes without writing them'),
  'exit-code': flag.boolean(`with --dry-run: exit ${EXIT.wouldChange} if a key would change`),
  ...CHANGE_FLAGS,
  batches: flag.boolean("split a change that is too large for one transaction; this isn't atomic"),
  ...MAX_TXN_OPS_FLAG,
  interval: flag.seconds('list sync: run COMMAND again after this time; its output is a list'),
  follow: flag.boolean('list sync: keep COMMAND running; each line is a list, as a JSON object'),
  ttl: flag.seconds('list sync: the keys expire this long after this host fails'),
};

export type ApplyFlags = FlagValues<typeof APPLY_FLAGS>;
