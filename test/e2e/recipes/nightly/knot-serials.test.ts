import { readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';
import { queryDns } from '../query.ts';

const knotd = peer('knotd');

/** A zone whose TXT record of `answer.test` is its serial. */
const zone = (serial: number) => `$TTL 60
@ SOA ns.test. admin.test. ${serial} 60 60 60 60
@ NS ns.test.
ns A 127.0.0.1
answer TXT "${serial}"
`;

/** Starts Knot with these settings for a zone with serial 10, and a confetd that manages the zone's file. */
async function start(settings: readonly string[], resource = '') {
  const directory = scratch();
  const port = await claimPort();
  const [config, dest] = [join(directory, 'knot.conf'), join(directory, 'test.zone')];
  writeFiles(directory, {
    'test.zone': zone(10),
    'knot.conf': `server:
    rundir: "${directory}"
    pidfile: "${directory}/knot.pid"
    listen: 127.0.0.1@${port}
database:
    storage: "${directory}"
zone:
  - domain: test
    storage: "${directory}"
    zonefile-sync: -1
    ${settings.join('\n    ')}
`,
    'templates/zone.hbs': '{{{getv "/zone"}}}',
    'conf.d/zone.toml': `[template]
src = "zone.hbs"
dest = "${dest}"
keys = ["/zone"]
min_reload_interval = "0s"
service = { name = "knot", config = "${config}", pid_file = "${directory}/knot.pid" }
${resource}`,
  });
  const knot = new Child(knotd ?? '', ['-c', config], { cwd: directory });
  onTestFinished(async () => {
    await knot.end('SIGTERM');
  });
  await eventually(() => queryDns(port), { what: () => knot.output });
  const confetd = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    await confetd.stop();
  });
  const put = (serial: number) => confetd.confetctl('put', '--wait', '--', '/zone', zone(serial));
  const expectApplied = async (serial: number) => {
    expect(await put(serial)).toMatchObject({ code: 0, stderr: '' });
    expect(await queryDns(port)).toBe(serial);
  };
  return { dest, port, put, expectApplied };
}

describe.skipIf(knotd === undefined)('the serial of a zone of Knot', () => {
  describe.each([
    ['an unsigned', 'off', 21],
    ['a signed', 'on', 22],
  ])('of %s zone with a journal', (_, signing, served) => {
    const settings = ['zonefile-load: difference', `dnssec-signing: ${signing}`];

    test("can't go back", async () => {
      const { dest, port, put, expectApplied } = await start(settings);
      for (const serial of [20, 21]) await expectApplied(serial);
      const stderr = expect.stringContaining(`must be higher than ${served}`);
      expect(await put(20)).toMatchObject({ code: 1, stderr });
      expect([readFileSync(dest, 'utf8'), await queryDns(port)]).toEqual([zone(21), 21]);
      await expectApplied(30);
    });

    test("is compared with the file's if the check is switched off", async () => {
      const { port, put, expectApplied } = await start(settings, 'check_cmd = "true {{.src}}"');
      for (const serial of [20, 21]) await expectApplied(serial);
      expect((await put(20)).stderr).toContain(`Knot serves test. with serial ${served}, not 20`);
      expect(await queryDns(port)).toBe(21);
    });
  });

  test.each([
    'zonefile-load: whole',
    'zonefile-load: whole, dnssec-signing: on',
    'zonefile-load: whole, zonemd-generate: zonemd-sha384',
    'zonefile-load: difference-no-serial, journal-content: all',
  ])('may go back with %s', async (settings) => {
    const { expectApplied } = await start(settings.split(', '));
    for (const serial of [30, 20]) await expectApplied(serial);
  });
});

test.skipIf(knotd === undefined)(
  'another zone file with the same time is unverified, since Knot skips it',
  async () => {
    const [directory, port] = [scratch(), await claimPort()];
    const config = join(directory, 'knot.conf');
    const text = (file: string): string => `server:
    rundir: "${directory}"
    pidfile: "${directory}/knot.pid"
    listen: 127.0.0.1@${port}
database:
    storage: "${directory}"
zone:
  - domain: test
    file: "${directory}/${file}.zone"
`;
    writeFiles(directory, {
      'a.zone': zone(10),
      'b.zone': zone(20),
      'c.zone': zone(30),
      'knot.conf': text('a'),
      'templates/knot.hbs': text('{{getv "/file" "a"}}'),
      'conf.d/knot.toml': `[template]
src = "knot.hbs"
dest = "${config}"
keys = ["/file"]
min_reload_interval = "0s"
service = { name = "knot", config = "${config}", pid_file = "${directory}/knot.pid" }`,
    });
    for (const name of ['a.zone', 'b.zone']) utimesSync(join(directory, name), 1e9, 1e9);
    const knot = new Child(knotd ?? '', ['-c', config], { cwd: directory });
    onTestFinished(async () => {
      await knot.end('SIGTERM');
    });
    await eventually(() => queryDns(port), { what: () => knot.output });
    const confetd = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    onTestFinished(async () => {
      await confetd.stop();
    });
    const put = (file: string) => confetd.confetctl('put', '--wait', '--strict', '/file', file);
    expect(await put('b')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/unverified.*serial 10, but .* has 20/),
    });
    expect(await queryDns(port)).toBe(10);
    expect(await put('c')).toMatchObject({ code: 0 });
    expect(await queryDns(port)).toBe(30);
  },
);
