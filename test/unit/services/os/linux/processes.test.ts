import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { memoryLimit } from '../../../../../src/services/os/linux/processes.ts';

test('the memory limit is the lowest of the control group, its ancestors and the host', () => {
  const root = mkdtempSync(join(tmpdir(), 'confetd-cgroup-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries({
    'web.slice/memory.max': '2000\n',
    'web.slice/nginx.service/memory.max': 'max\n',
    'memory/memory.limit_in_bytes': '9223372036854771712\n',
    'memory/web/memory.limit_in_bytes': '3000\n',
  })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  expect(memoryLimit('0::/web.slice/nginx.service\n', root)).toBe(2000);
  expect(memoryLimit('4:memory:/web\n0::/\n', root)).toBe(3000);
  expect(memoryLimit('4:memory:/\n0::/web.slice\n', root)).toBe(totalmem());
  expect(memoryLimit('', root)).toBe(totalmem());
});
