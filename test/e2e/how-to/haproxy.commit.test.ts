import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { Reader } from './reader.ts';

const LOOP = /^ +{{#each.*/ms;

test.skipIf(!peers('haproxy'))('servers get requests by their weights, and none once drained', async () => {
  const reader = await Reader.open('haproxy', [8080, 8001, 8002]);
  const daemon = await reader.startDaemon([
    ...reader.inline('confetd --').split(' ').slice(1),
    '--name',
    'lb1',
  ]);
  reader.stopServiceAfterTest();
  const servers = async () => (await reader.run(reader.block('requests'))).stdout.replace(/\s/g, '');
  const processes = async () => (await reader.run('pgrep -P $(cat haproxy.pid)')).stdout;

  await reader.followWithJobs('start');
  await expect.poll(servers).toBe('4a');
  await reader.follow('add');
  await eventually(() => reader.follow('requests'));
  await reader.follow('remove');
  expect(await servers()).toBe('4b');

  await reader.follow('weights');
  const template = 'templates/haproxy.cfg.hbs';
  writeFiles(reader.directory, {
    [template]: reader.block(template).replace(LOOP, reader.block('weighted loop')),
  });
  await expect.poll(servers).toBe('3a1b');

  await reader.follow('drain');
  expect(await servers()).toBe('4b');
  // The worker of the first configuration exits.
  await expect.poll(processes).toMatch(/^\d+\n$/);
  const workers = await processes();

  expect(await reader.run(reader.inline('confetctl del'))).toMatchObject({ code: 0, stderr: '' });
  expect(await servers()).toBe('4b');
  expect(await processes(), 'HAProxy was reloaded').toBe(workers);

  const invalid = await daemon.confetctl('put', '--wait', '/weighted/c', '{"address": "nowhere"}');
  expect(invalid).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('"/weighted/c" would be invalid'),
  });
});

test.skipIf(!peers('haproxy'))(
  'the file of a running HAProxy is taken over, and follows its keys',
  async () => {
    const etc = scratch();
    // As in /etc. A file that others can't read is sensitive, so its diff isn't shown.
    chmodSync(etc, 0o755);
    const reader = await Reader.open('haproxy', [8080, 8001, 8002], { '/etc/': `${etc}/` });
    const template = reader.block('templates/haproxy.cfg.hbs');
    const [a, b] = reader.block('keys.yaml').match(/127\S+/g) ?? [];
    const before = template.replace(LOOP, ` server a ${a} check\n server b ${b} check\n`);
    const file = `${etc}/haproxy/haproxy.cfg`;
    writeFiles(etc, { 'haproxy/haproxy.cfg': before });
    for (const name of ['conf.d', 'templates']) mkdirSync(`${etc}/confetd/${name}`, { recursive: true });
    await reader.startDaemon(['--confdir', `${etc}/confetd`, '--name', 'lb1']);
    const pidFile = `${etc}/haproxy/haproxy.pid`;
    onTestFinished(async () => {
      await reader.run(`kill $(cat ${pidFile})`);
    });
    const haproxy = `/usr/sbin/haproxy -W -D -S unix@haproxy.sock -f ${file} -p ${pidFile}`;
    expect(await reader.run(haproxy)).toMatchObject({ code: 0 });

    await reader.follow('copy');
    writeFiles(reader.directory, {
      'templates/haproxy.cfg.hbs': template,
      'conf.d/haproxy.toml': reader.block('system resource'),
    });
    for (const label of ['compare', 'store', 'install']) await reader.follow(label);
    expect(readFileSync(file, 'utf8')).toBe(before);

    expect(await reader.run(reader.block('remove'))).toMatchObject({ code: 0 });
    expect(readFileSync(file, 'utf8')).not.toContain('server a');
  },
);
