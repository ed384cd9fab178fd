import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Rpc } from '../../compat/etcd/rpc.ts';
import {
  Daemon,
  eventually,
  scratch,
  spawnConfetctl,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';

const BURST = 1_000;
/** The time for one process per change on a busy machine. */
const SLOW_MS = 180_000;

/** Every change reaches the command once and in order, however fast changes arrive. */
describe('commands triggered by changes', () => {
  let directory: string;
  let daemon: Daemon;
  let rpc: Rpc;
  beforeAll(async () => {
    directory = scratch();
    writeFiles(directory, {
      'hook.sh': `cd "${directory}"; echo run >> runs
mkdir running || echo overlap >> runs
env | grep -E "^(ETCD_WATCH_|CONFETD_(KEY|VALUE|CHANGE|PREVIOUS)=)" >> variables
cat >> hooked; sleep 0.02
rmdir running
`,
      'conf.d/hook.toml': `[[hook]]\nkeys = ["/h"]\ncommand = ["sh", "${directory}/hook.sh"]\ntimeout = "30s"\nbatch = true\n`,
      'conf.d/each.toml': `[[hook]]\nkeys = ["/each"]\ncommand = 'echo $CONFETD_KEY >> keys'\n`,
      'templates/.keep': '',
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    rpc = new Rpc(daemon.endpoint);
  });
  afterAll(async () => {
    rpc?.close();
    await daemon?.stop();
  });

  const burst = async (prefix: string): Promise<readonly string[]> => {
    const values = Array.from({ length: BURST }, (_, at) => `value ${at}`);
    return await putAll(values, (value, at) => rpc.put(`${prefix}/${at % 7}`, value));
  };
  const seen = (text: string): string[] =>
    [...text.matchAll(/"value ?": ?"(value \d+)"/g)].map(([, value = '']) => value);

  test("a hook with batches loses no change in a burst, and its runs don't overlap", async () => {
    // Hooks see only changes after their start, so write until this one has run.
    for (let n = 0; n === 0 || !exists(join(directory, 'runs')); n++) {
      await rpc.put('/h/begun', String(n));
      if (n > 2_000) throw new Error(`no hook ran:\n${daemon.process.output}`);
    }
    const order = await burst('/h/b');
    const text = await waitForFile(join(directory, 'hooked'), (now) => seen(now).length >= BURST, {
      what: () => daemon.process.output,
    });
    expect(seen(text)).toEqual(order);
    // Changes that arrive during a run share the next one.
    const runs = readFileSync(join(directory, 'runs'), 'utf8');
    expect(runs).not.toContain('overlap');
    expect(runs.split('\n').length).toBeLessThan(BURST);
    expect(readFileSync(join(directory, 'variables'), 'utf8')).toBe('');
  });

  const createKeys = async (prefix: string): Promise<readonly string[]> => {
    const keys = Array.from({ length: BURST }, (_, at) => `${prefix}/${at}`);
    return await putAll(keys, (key) => rpc.put(key, 'v'));
  };
  const lines = (name: string): string[] => readFileSync(join(directory, name), 'utf8').trim().split('\n');

  test('a hook that reads only $CONFETD_KEY sees each change of a burst', { timeout: SLOW_MS }, async () => {
    await eventually(async () => expect((await daemon.confetctl('wait', '--local')).code).toBe(0));
    const keys = await createKeys('/each');
    await waitForFile(join(directory, 'keys'), (text) => text.endsWith(`${keys.at(-1)}\n`), {
      timeoutMs: SLOW_MS,
    });
    expect(lines('keys')).toEqual(keys);
  });

  test("the tutorials' exec-watch sees each change of a burst", { timeout: SLOW_MS }, async () => {
    const file = join(directory, 'watched');
    const command = ['sh', '-c', 'echo $ETCD_WATCH_KEY >> watched'];
    const watch = spawnConfetctl(
      ['--endpoints', daemon.endpoint, 'exec-watch', '--recursive', '/foo', '--', ...command],
      { cwd: directory },
    );
    await eventually(async () => {
      await rpc.put('/foo/begun', '');
      expect(exists(file), watch.output).toBe(true);
    });
    const keys = await createKeys('/foo');
    await waitForFile(file, (text) => text.endsWith(`${keys.at(-1)}\n`), { timeoutMs: SLOW_MS });
    expect(lines('watched').filter((key) => key !== '/foo/begun')).toEqual(keys);
    const exit = await watch.end('SIGINT');
    expect(exit.signal).toBe(null);
  });
});

/** Makes a put for all items at once, and returns the items in the order of their revisions. */
async function putAll(
  items: readonly string[],
  put: (item: string, at: number) => ReturnType<Rpc['put']>,
): Promise<readonly string[]> {
  const revisions = await Promise.all(
    items.map(async (item, at) => [(await put(item, at)).header?.revision, item] as const),
  );
  return revisions.toSorted(([a = 0], [b = 0]) => a - b).map(([, item]) => item);
}

function exists(path: string): boolean {
  try {
    return readFileSync(path).length > 0;
  } catch {
    return false;
  }
}
