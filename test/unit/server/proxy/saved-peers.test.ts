import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { NodeDisk } from '../../../../src/lib/fs/disk.ts';
import { SavedPeers } from '../../../../src/server/proxy/saved-peers.ts';

const directory = mkdtempSync(join(tmpdir(), 'confetd-proxy-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("the list is kept in the file of etcd's proxy", async () => {
  const saved = new SavedPeers(new NodeDisk(), directory);
  expect(await saved.read()).toBeUndefined();
  await saved.write({ peerUrls: ['http://a:2380'], clusterId: undefined });
  const cluster = { peerUrls: ['http://a:2380', 'https://b:2380'], clusterId: 'c1' };
  await saved.write(cluster);
  const path = join(directory, 'proxy/cluster');
  const text = '{"PeerURLs":["http://a:2380","https://b:2380"],"ClusterID":"c1"}';
  expect(readFileSync(path, 'utf8')).toBe(text);
  expect(await saved.read()).toEqual(cluster);
  // As etcd's proxy writes it.
  writeFileSync(path, '{"PeerURLs":["http://a:2380"]}');
  expect(await saved.read()).toEqual({ peerUrls: ['http://a:2380'], clusterId: undefined });
  const wrongId = '{"PeerURLs":["http://a:2380"],"ClusterID":1}';
  for (const damaged of [
    ...['', '{', 'null', '{"PeerURLs":[]}', '{"PeerURLs":[1]}', '{"PeerURLs":["a"]}', wrongId],
  ]) {
    writeFileSync(path, damaged);
    await expect(saved.read()).rejects.toThrow(`${path}: `);
    await expect(saved.read()).rejects.toThrow('remove the file to use --initial-cluster again');
  }
});
