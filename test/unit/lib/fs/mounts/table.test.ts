import { mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { beforeEach, expect, test, vi } from 'vitest';
import { MountTable } from '../../../../../src/lib/fs/mounts/table.ts';
import { scratch } from '../../../../support/daemon.ts';

let top: string;
beforeEach(() => {
  top = realpathSync(scratch());
});

/** `mounts` has the point and the type of each mount, and may be changed later. */
function tableOf(mounts: [point: string, type: string][]) {
  const read = vi.fn(() =>
    mounts.map(([point, type], id) => `${id} 1 0:9 / ${point} rw shared:1 - ${type} source rw\n`).join(''),
  );
  const onChange = vi.fn();
  const timers: (() => void)[] = [];
  const table = new MountTable({ read, onChange, schedule: (_delayMs, task) => void timers.push(task) });
  const passSecond = () => timers.shift()?.();
  return { pointOf: (path: string) => table.find(path)?.point, read, onChange, timers, passSecond };
}

test.each([
  ['nfs4', true],
  ['cifs', true],
  ['autofs', true],
  ['fuse', true],
  ['fuse.sshfs', true],
  ['ext4', false],
  ['fusectl', false],
  ['nfsd', false],
])('whether %s may hang', (type, mayHang) => {
  const { pointOf } = tableOf([[`${top}/a\\040b`, type]]);
  expect(pointOf(`${top}/a b/file`) !== undefined).toBe(mayHang);
  expect(pointOf(`${top}/a bc/file`)).toBeUndefined();
});

test('the root file system, and a mount that a local one hides, count as local', () => {
  const { pointOf, onChange } = tableOf([
    ['/', 'nfs'],
    ['/proc/sys/fs/binfmt_misc', 'autofs'],
    [top, 'autofs'],
    [top, 'ext4'],
  ]);
  expect(pointOf(`${top}/file`)).toBeUndefined();
  expect(onChange).toHaveBeenCalledWith([]);
});

test('local links are followed up to the mount, but not those on it', () => {
  const { pointOf } = tableOf([[`${top}/mnt`, 'nfs']]);
  mkdirSync(`${top}/mnt`);
  mkdirSync(`${top}/a/b`, { recursive: true });
  const links = {
    absolute: `${top}/mnt`,
    'a/file': '../mnt/file',
    deep: 'a/b',
    'mnt/out': top,
    loop: 'loop',
  };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, `${top}/${name}`);
  const remote = ['mnt', 'absolute/file', 'a/file', 'deep/../../mnt/file', 'mnt/../file', 'mnt/out/file'];
  const local = ['file', 'deep/file', 'deep/../mnt/file', 'loop/file', 'missing/file'];
  expect([...remote, ...local].filter((name) => pointOf(`${top}/${name}`) !== undefined)).toEqual(remote);
});

test('the mounts below an automount point are told apart', () => {
  const { pointOf } = tableOf([
    [top, 'autofs'],
    [`${top}/a`, 'nfs'],
    [`${top}/b`, 'nfs'],
  ]);
  expect(['a', 'b', 'c'].map((name) => pointOf(`${top}/${name}/file`))).toEqual([
    `${top}/a`,
    `${top}/b`,
    top,
  ]);
});

test('a refresh finds new mounts and links, and the last table outlasts an error', () => {
  const mounts: [string, string][] = [[`${top}/a`, 'nfs']];
  const { pointOf, read, passSecond } = tableOf(mounts);
  symlinkSync('a', `${top}/link`);
  expect(pointOf(`${top}/link/file`)).toBe(`${top}/a`);
  mounts.push([`${top}/b`, 'nfs']);
  rmSync(`${top}/link`);
  symlinkSync('b', `${top}/link`);
  passSecond();
  expect(pointOf(`${top}/link/file`)).toBe(`${top}/b`);
  read.mockImplementation(() => {
    throw new Error('EMFILE');
  });
  passSecond();
  passSecond();
  expect(pointOf(`${top}/link/file`)).toBe(`${top}/b`);
});

test('a timer reads the table ahead of lookups, and stops when there are none', () => {
  const { pointOf, read, timers, passSecond } = tableOf([]);
  pointOf('/a');
  pointOf('/b');
  passSecond();
  expect(read).toHaveBeenCalledTimes(2);
  passSecond();
  expect(timers).toEqual([]);
  expect(read).toHaveBeenCalledTimes(2);
  pointOf('/a');
  expect(read).toHaveBeenCalledTimes(3);
});
