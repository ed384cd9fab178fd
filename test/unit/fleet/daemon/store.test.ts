import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FleetStore } from '../../../../src/fleet/daemon/store.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { Certificates } from '../../server/certificates.ts';

/** A long timeout, because the host may be busy. */
const POLL_OPTIONS = { timeout: 20_000 };

test("a store that can't be opened at first is retried, and the error is logged once", async () => {
  const files = await Certificates.create();
  onTestFinished(() => files.remove());
  const authority = await files.authority('authority');
  const caFile = join(authority.certFile, '../later.pem');
  const clock = new VirtualClock();
  const errors: string[] = [];
  const log = { ...silentLog, error: (_fields: object, message: string) => errors.push(message) };
  const source = { type: 'etcdv3', endpoints: ['127.0.0.1:1'], tls: { caFile } } as const;
  const store = new FleetStore({ member: undefined, source, clock, log });
  let isOpen = false;
  void store.open().then((deps) => {
    isOpen = deps !== undefined;
  });
  await expect
    .poll(() => errors, POLL_OPTIONS)
    .toEqual([
      expect.stringMatching(
        /^the store for this host's own keys can't be opened: .*later\.pem.*trying again$/,
      ),
    ]);
  await copyFile(authority.certFile, caFile);
  await expect
    .poll(async () => {
      await clock.advance(1_000);
      return isOpen;
    }, POLL_OPTIONS)
    .toBe(true);
  expect(errors.length).toBe(1);
  await store.close();
});
