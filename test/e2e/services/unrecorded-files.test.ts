// Files that are as desired before confetd has a record of them, as after a migration from confd.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { peer } from '../../support/peers.ts';
import { serviceOf, startSites } from './nginx-sites.ts';

/** Starts a daemon again without its records. Each command of the resources appends a line to the file `ran`. */
async function startWithoutRecords(settings: (directory: string, note: (word: string) => string) => string) {
  const sites = await startSites({
    settings(directory) {
      const a = settings(directory, (word) => `echo ${word} >> ${directory}/ran`);
      return { a };
    },
    args: ['--state-dir', 'state'],
  });
  const ran = join(sites.directory, 'ran');
  expect(existsSync(ran)).toBe(true);
  const worker = await sites.worker();
  await sites.daemon.stop();
  rmSync(join(sites.directory, 'state'), { recursive: true });
  writeFileSync(ran, '');
  // The second start finds the records of the first.
  for (const isLast of [false, true]) {
    await sites.daemon.restart();
    expect((await sites.settle()).code).toBe(0);
    if (!isLast) await sites.daemon.stop();
  }
  return { ran: readFileSync(ran, 'utf8'), hasReloaded: (await sites.worker()) !== worker };
}

describe.skipIf(peer('nginx') === undefined)('an unchanged file without a record', () => {
  test('runs neither check_cmd nor reload_cmd', async () => {
    expect(
      await startWithoutRecords(
        (_, note) => `check_cmd = "${note('check')}"\nreload_cmd = "${note('reload')}"`,
      ),
    ).toEqual({ ran: '', hasReloaded: false });
  });

  test('is checked once if it has a service, which is not reloaded', async () => {
    expect(
      await startWithoutRecords(
        (directory, note) => `${serviceOf(directory)}\nverify_cmd = "${note('verify')}"`,
      ),
    ).toEqual({ ran: 'verify\n', hasReloaded: false });
  });
});
