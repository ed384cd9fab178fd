// Writes the man pages into a directory. Run by packaging/debian/rules.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { confdManual } from '../docs/generator/conf.d/manual.ts';
import { confetctlManual } from '../docs/generator/manuals/confetctl.ts';
import { confetdManual } from '../docs/generator/manuals/confetd.ts';
import type { Manual } from '../docs/generator/manuals/manual.ts';
import { toRoff } from '../docs/generator/manuals/roff.ts';
import { packageVersion } from '../src/cli/version.ts';

const [root = '.'] = process.argv.slice(2);
/** The date of the commit, so that the pages are reproducible. */
const date = new Date(Number(process.env.SOURCE_DATE_EPOCH ?? 0) * 1000).toISOString().slice(0, 10);

function write(manual: Manual): void {
  const directory = join(root, `man${manual.manSection}`);
  mkdirSync(directory, { recursive: true });
  const text = toRoff(manual, date, `confetd ${packageVersion()}`);
  writeFileSync(join(directory, `${manual.name}.${manual.manSection}`), text);
}

write(await confetdManual('man'));
write(await confetctlManual());
write(confdManual());
