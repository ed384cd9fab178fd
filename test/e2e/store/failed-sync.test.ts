import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, scratch } from '../../support/daemon.js';

/** A library for LD_PRELOAD: while the file $BROKEN_DISK exists, LMDB's data file can't be synced. */
const FAILING_SYNC = `
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/data.mdb") && !access(getenv("BROKEN_DISK"), F_OK)) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_fdatasync, fd);
}
`;

const hasCompiler = spawnSync('cc', ['-fsyntax-only', '-x', 'c', '-'], { input: FAILING_SYNC }).status === 0;

test.skipIf(!hasCompiler)('a member stops if its state can’t be synced, and loses no write', async () => {
  const directory = scratch();
  const [library, broken] = [join(directory, 'failing-sync.so'), join(directory, 'broken')];
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, '-x', 'c', '-'], { input: FAILING_SYNC });
  const daemon = await Daemon.start({
    args: ['--no-render'],
    env: { LD_PRELOAD: library, BROKEN_DISK: broken },
  });
  expect(await daemon.confetctl('put', 'before', '1')).toMatchObject({ code: 0 });
  writeFileSync(broken, '');
  // The batch of the first write may fail before this one is acknowledged.
  const { code } = await daemon.confetctl('put', 'during', '2');
  await eventually(() => expect(daemon.process.running).toBe(false), { timeoutMs: 60_000 });
  expect(await daemon.stop()).toEqual({ code: 1, signal: null });
  expect(daemon.process.output).toMatch(/the state could not be written: .*check the disk/);

  rmSync(broken);
  await daemon.restart();
  expect(await daemon.confetctl('get', 'before')).toMatchObject({ stdout: 'before\n1\n' });
  if (code === 0) expect(await daemon.confetctl('get', 'during')).toMatchObject({ stdout: 'during\n2\n' });
});
