import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { loadClientTls } from '../../../../src/main/daemon/tls.ts';
import { ManualClock } from '../../../support/clocks.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const directory = mkdtempSync(join(tmpdir(), 'confetd-auto-tls-'));
afterEach(() => rmSync(directory, { recursive: true }));

test('the certificate of --auto-tls is replaced at a start in its last 30 days, as the warning says', async () => {
  const urls = [
    '--listen-client-urls=https://127.0.0.1:2379',
    '--advertise-client-urls=https://127.0.0.1:2379',
  ];
  const config = readConfig([...urls, '--auto-tls', '--self-signed-cert-validity=1'], {});
  if (config === undefined) throw new Error('help was not requested');
  const clock = new ManualClock();
  let nowMs = clock.wallMs();
  clock.wallMs = () => nowMs;
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_fields: object, line: string) => void warnings.push(line) };
  let running: AbortController | undefined;
  const start = async () => {
    running?.abort();
    running = new AbortController();
    await loadClientTls(config.flags, directory, { clock, log, stopped: running.signal });
  };
  const certificate = () => readFileSync(join(directory, 'fixtures/client/cert.pem'), 'utf8');
  await start();
  const first = certificate();
  nowMs += 334 * DAY_MS;
  await start();
  expect([certificate(), warnings]).toEqual([first, []]);
  nowMs += 2 * DAY_MS;
  clock.advance(60_000);
  await expect
    .poll(() => warnings)
    .toEqual([
      'the certificate of --auto-tls expires in 29 days: restart confetd, which then generates a new one',
    ]);
  await start();
  expect(certificate()).not.toBe(first);
  expect(warnings).toHaveLength(1);
});
