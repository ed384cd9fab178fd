import { readFileSync, rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { eventually, runConfetctl } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { reasonText } from '../../support/reasons.ts';
import { ctl, setUp } from './etcd-host.ts';

describe.skipIf(!peer('etcd') || !peer('etcdutl'))('with a real etcd', { timeout: 90_000 }, () => {
  test.each([
    ['stopped', []],
    ['running', ['--bump-revision=1000', '--mark-compacted']],
  ])(
    'a restore that has passed the old revision is noticed by a daemon that was %s',
    async (state, flags) => {
      const { etcd, cwd, start, shows } = await setUp();
      const args = ['--node', etcd.endpoint];
      let daemon = start(args);
      await shows('state/hooks.json', '"/a"');
      await ctl(etcd.endpoint, 'snapshot', 'save', `${cwd}/backup`);
      await ctl(etcd.endpoint, 'put', '/a/lost', 'x');
      await ctl(etcd.endpoint, 'put', '/a/v', 'new');
      await Promise.all([shows('v', 'new'), shows('a.log', 'new:'), shows('state/hooks.json', '"/b"')]);
      if (state === 'stopped') await daemon.end('SIGTERM');

      await etcd.kill();
      rmSync(etcd.dataDir, { recursive: true });
      const url = `http://127.0.0.1:${etcd.peerPort}`;
      const member = [
        `--initial-cluster=default=${url}`,
        `--initial-advertise-peer-urls=${url}`,
        '--initial-cluster-token=first',
      ];
      const restore = ['snapshot', 'restore', `${cwd}/backup`, '--data-dir', etcd.dataDir];
      expect(await run(peer('etcdutl') ?? '', [...restore, ...member, ...flags])).toMatchObject({ code: 0 });
      await etcd.restart();
      if (state === 'stopped') {
        for (let n = 0; n < 40; n++)
          await fetch(`http://${etcd.endpoint}/v3/kv/put`, {
            method: 'POST',
            body: JSON.stringify({ key: btoa('/other') }),
          });
        daemon = start(args);
      }
      await eventually(() =>
        expect(daemon.output).toContain(reasonText({ code: 'SourceChanged', kind: 'lostRevision' })),
      );
      expect(readFileSync(`${cwd}/v`, 'utf8')).toBe('new');
      expect(readFileSync(`${cwd}/a.log`, 'utf8')).not.toContain('replaced');
      await runConfetctl(['accept', '--all']);
      await Promise.all([shows('v', 'old'), shows('a.log', ':replaced'), shows('b.log', ':replaced')]);

      // The same restore isn't reported again.
      await daemon.end('SIGTERM');
      await ctl(etcd.endpoint, 'put', '/a/v', 'later');
      start(args);
      await shows('v', 'later');
      expect((await shows('a.log', 'later:')).match(/replaced/g)).toHaveLength(1);
    },
  );
});
