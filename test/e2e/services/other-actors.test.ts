// confetd isn't alone on its host: people and programs edit its files, and reload their service.

import { execFileSync } from 'node:child_process';
import {
  chownSync,
  lstatSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';
import { serviceOf, site, startSites } from './nginx-sites.ts';

const reportsDrift = (directory: string) => ({ a: `${serviceOf(directory)}\non_drift = "report"` });

describe.skipIf(peer('nginx') === undefined)('with an nginx that others work on too', () => {
  test('an edit that confetd has reloaded with another file is reloaded away after it is undone', async () => {
    const sites = await startSites({ settings: reportsDrift });
    sites.edit('a', 'by hand');
    await eventually(async () => expect((await sites.status('a')).state).toBe('blocked'));
    expect((await sites.put('b', '2')).code).toBe(0);
    expect(await sites.serves('a')).toBe('by hand');

    sites.edit('a', '1');
    await eventually(async () => expect((await sites.status('a')).state).toBe('up_to_date'));
    expect(await sites.serves('a')).toBe('1');
  });

  test('an edit that somebody has reloaded and undone between two observations is reloaded away', async () => {
    const sites = await startSites();
    sites.edit('a', 'by hand');
    await sites.reloadByHand();
    expect(await sites.serves('a')).toBe('by hand');

    sites.edit('a', '1');
    await eventually(async () => expect((await sites.status('a')).state).toBe('up_to_date'));
    expect(await sites.serves('a')).toBe('1');
  });

  test('an edit that was reloaded and undone while confetd was stopped is reloaded away at its start', async () => {
    const sites = await startSites();
    await sites.daemon.stop();
    sites.edit('a', 'by hand');
    await sites.reloadByHand();
    sites.edit('a', '1');
    expect(await sites.serves('a')).toBe('by hand');

    await sites.daemon.restart();
    expect((await sites.settle()).code).toBe(0);
    expect(await sites.serves('a')).toBe('1');
  });

  test.each(['an earlier version', 'a prepared file'])(
    '%s outlasts a start, as an emergency edit',
    async (what) => {
      const sites = await startSites();
      const prepared = join(sites.directory, 'prepared');
      const text = what === 'a prepared file' ? 'maintenance' : '1';
      writeFileSync(prepared, site('a', text));
      expect((await sites.put('a', '2')).code).toBe(0);
      await sites.daemon.stop();
      execFileSync('cp', [...(what === 'a prepared file' ? ['-p'] : []), prepared, sites.dest('a')]);
      await sites.reloadByHand();

      await sites.daemon.restart();
      await eventually(async () => expect((await sites.status('a')).reason?.code).toBe('Modified'));
      expect([(await sites.settle()).code, await sites.serves('a')]).toEqual([1, text]);
      expect([(await sites.put('a', '3')).code, await sites.serves('a')]).toEqual([0, '3']);
    },
  );

  test('a link that was switched to another file, reloaded, and switched back is reloaded again', async () => {
    const sites = await startSites();
    const [real, maintenance] = [join(sites.directory, 'real'), join(sites.directory, 'maintenance')];
    const pointAt = (target: string): void => {
      symlinkSync(target, `${target}.link`);
      renameSync(`${target}.link`, sites.dest('a'));
    };
    writeFileSync(real, sites.read('a'));
    writeFileSync(maintenance, site('a', 'maintenance'));
    pointAt(real);
    expect((await sites.put('a', '2')).code).toBe(0);
    await sites.daemon.stop();
    pointAt(maintenance);
    await sites.reloadByHand();
    pointAt(real);
    expect(await sites.serves('a')).toBe('maintenance');

    await sites.daemon.restart();
    expect((await sites.settle()).code).toBe(0);
    expect(await sites.serves('a')).toBe('2');
  });

  test('a file that was written before its resource named the service is loaded once it does', async () => {
    const sites = await startSites({ settings: () => ({ a: '' }) });
    await sites.put('a', '2');
    expect(await sites.serves('a')).toBe('1');
    await sites.configure('a', serviceOf(sites.directory));
    expect([(await sites.status('a')).state, await sites.serves('a')]).toEqual(['up_to_date', '2']);
  });

  test('retry FILE reloads a file that is up to date, each time', async () => {
    const sites = await startSites();
    for (let round = 0; round < 2; round++) {
      const before = await sites.worker();
      expect((await sites.daemon.confetctl('retry', sites.dest('a'))).code).toBe(0);
      expect((await sites.settle()).code).toBe(0);
      expect(await sites.worker()).not.toBe(before);
    }
  });

  test('a log rotation that reloads nginx causes no reload by confetd, and neither does a restart after it', async () => {
    const sites = await startSites();
    const { daemon, directory } = sites;
    for (const day of [1, 2]) {
      renameSync(join(directory, 'error.log'), join(directory, `error.log.${day}`));
      await sites.reloadByHand();
      const worker = await sites.worker();
      expect(await sites.status('a')).toMatchObject({ state: 'up_to_date' });
      // The file is compared with its record, but doesn't change.
      expect((await sites.put('a', '1')).code).toBe(0);
      await daemon.stop();
      await daemon.restart();
      expect((await sites.settle()).code).toBe(0);
      expect(await sites.worker()).toBe(worker);
    }
  });

  test('a chown -R of the data directory is not taken for a restored backup', async () => {
    const sites = await startSites();
    const { daemon } = sites;
    await daemon.stop();
    sites.edit('a', 'by hand');
    for (const name of ['', ...readdirSync(daemon.dataDir, { recursive: true, encoding: 'utf8' })]) {
      const path = join(daemon.dataDir, name);
      const { uid, gid } = lstatSync(path);
      chownSync(path, uid, gid);
    }
    await daemon.restart();
    await sites.settle();
    expect((await sites.put('a', '2')).code).toBe(0);
    expect(await sites.serves('a')).toBe('2');
  });

  test.each([
    ['GET /metrics', (sites: Sites) => fetch(`${sites.daemon.url}/metrics`).then((answer) => answer.text())],
    ['status --local', (sites: Sites) => sites.daemon.confetctl('status', '--local')],
  ])('%s leaves an edit in place, and reloads nothing', async (_name, ask) => {
    const sites = await startSites();
    sites.edit('a', 'by hand');
    await sites.reloadByHand();
    const worker = await sites.worker();
    await ask(sites);
    // A repair that the request had begun would have ended by then.
    await sites.settle();
    expect([sites.read('a'), await sites.worker()]).toEqual([site('a', 'by hand'), worker]);
    expect(await sites.status('a')).toMatchObject({ state: 'blocked', reason: { code: 'Modified' } });
  });

  test('a repair keeps a copy of the edit, and the status and the log say where', async () => {
    const sites = await startSites({ args: ['--interval', '1'] });
    const edited = sites.read('a') + site('emergency', 'by hand');
    writeFileSync(`${sites.dest('a')}.new`, edited);
    renameSync(`${sites.dest('a')}.new`, sites.dest('a'));
    const path = await eventually(async () => {
      const { stdout } = await sites.daemon.confetctl('status', '--local');
      expect(stdout).toMatch(reasonPattern({ code: 'EditOverwritten', path: ANY }));
      return /\S+\.edit\.\d+/.exec(stdout)?.[0] ?? '';
    });
    expect([sites.read('a'), readFileSync(path, 'utf8')]).toEqual([site('a', '1'), edited]);
    await eventually(() => expect(sites.daemon.process.output).toContain(path));
  });
});

type Sites = Awaited<ReturnType<typeof startSites>>;
