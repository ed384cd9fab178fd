import { expect, test } from 'vitest';
import { expectShown } from '../../support/shown-output.ts';

const OUTPUT = 'OK\nup to date   /tmp/a.conf  rev 12 (1.5 s)\ndone\n';

test.each(['OK\nup to date /tmp/a.conf rev 3 (40 ms)\ndone\n', 'OK\nup to date …\ndone\n', '…\ndone\n'])(
  'accepts a page that shows %j',
  (shown) => expectShown(OUTPUT, shown),
);

test.each(['', 'OK\ndone\n', 'done\n…\nOK\n', 'OK…\ndone\n', 'OK\nfailed …\ndone\n', '..\n…\n'])(
  'rejects a page that shows %j',
  (shown) => expect(() => expectShown(OUTPUT, shown)).toThrow('the page shows'),
);
