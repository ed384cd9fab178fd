import { describe, expect, test } from 'vitest';
import { readHaproxyWarnings } from '../../../../../src/services/drivers/haproxy/warnings.ts';

describe("HAProxy's warnings", () => {
  const rule = "a 'http-request' rule placed after a 'use_backend' rule will still be processed before.";
  const output = (pid: number, position: string) => `[NOTICE]   (${pid}) : haproxy version is 3.4.7-1
[WARNING]  (${pid}) : config : parsing [${position}] : ${rule}
[WARNING]  (${pid}) : missing timeouts for frontend 'f'.
   | While not properly invalid, you will certainly encounter various problems
Warnings were found.`;

  test('are found with and without "config :"', () => {
    expect(readHaproxyWarnings(output(1, '/etc/h.cfg:9'))).toMatchObject([
      { text: `parsing [/etc/h.cfg:9] : ${rule}`, path: '/etc/h.cfg' },
      { text: "missing timeouts for frontend 'f'.", path: undefined },
    ]);
  });

  test('are the same in another run, line and directory', () => {
    const fingerprints = (text: string) => readHaproxyWarnings(text).map(({ fingerprint }) => fingerprint);
    expect(fingerprints(output(1, '/etc/h.cfg:9'))).toEqual(fingerprints(output(2, 'h.cfg:12')));
  });

  test('are only those about the configuration at a reload', () => {
    const log = `[WARNING]  (5) : Server web/a is DOWN, reason: Layer4 connection problem
[WARNING]  (4) : Former worker (3) exited with code 0 (Exit)
[WARNING]  (5) : config : log format ignored for frontend 'f' since it has no log address.`;
    expect(readHaproxyWarnings(log, 4)).toMatchObject([{ text: expect.stringMatching(/^log format/) }]);
  });
});

test.each([
  'Server web/a is DOWN, changed from server-state after a reload. 4 active and 1 backup servers left.',
  'Backup Server web/t is DOWN via web/a. 3 active and 1 backup servers left.',
  'Server web/e remains in forced drain mode.',
  "config: Can't open global server state file 'state': No such file or directory",
])("HAProxy's saved state is no warning about a file: %s", (text) => {
  expect(readHaproxyWarnings(`[WARNING]  (7) : config : ${text}\n`)).toEqual([]);
});

test("a warning of HAProxy counts once at a reload, although the unit's check has logged it too", () => {
  const line = (pid: number) => `[WARNING]  (${pid}) : config : 'daemon' is not compatible with -Ws\n`;
  expect(readHaproxyWarnings(line(471) + line(53), 53)).toHaveLength(1);
});
