import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

/** A template that prints UV_THREADPOOL_SIZE, both from the env backend and with getenv. */
const SIZES = `{{range gets "/uv/threadpool/*"}}{{.Key}}={{.Value}} {{end}}{{getenv "UV_THREADPOOL_SIZE" "none"}}\n`;

async function observe(env: Readonly<Record<string, string>>) {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': SIZES,
    'conf.d/a.toml': `[template]
src = "a.tmpl"
dest = "${directory}/a.out"
keys = ["/uv"]
check_cmd = "env > ${directory}/env; grep Threads /proc/$PPID/status >> ${directory}/env"
`,
  });
  const { code, stderr } = await runConfetd(['-onetime', '-backend=env', '-confdir', directory], {
    cwd: directory,
    env,
  });
  expect(code, stderr).toBe(0);
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  return {
    template: read('a.out'),
    command: /^UV_THREADPOOL_SIZE=.*$/m.exec(read('env'))?.[0],
    threads: Number(/^Threads:\s*(\d+)$/m.exec(read('env'))?.[1]),
  };
}

test('the thread pool has 32 threads unless UV_THREADPOOL_SIZE is given, and only then do templates and commands see it', async () => {
  const byDefault = await observe({});
  expect(byDefault).toMatchObject({ template: 'none\n', command: undefined });
  const given = await observe({ UV_THREADPOOL_SIZE: '5' });
  expect(given).toMatchObject({ template: '/uv/threadpool/size=5 5\n', command: 'UV_THREADPOOL_SIZE=5' });
  expect(byDefault.threads).toBe(given.threads - 5 + 32);
});
