import { mkdir, mkdtemp, readFile, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { keysMeantForUnloadable } from '../../../../../src/grading/index.ts';
import { NodeDisk } from '../../../../../src/lib/fs/disk.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../../src/lib/node/random.ts';
import { commandRunner } from '../../../../../src/lib/subprocess/run.ts';
import { RendererConnection } from '../../../../../src/main/threads/renderer/connection.ts';
import { serveRenderer } from '../../../../../src/main/threads/renderer/server.ts';
import type { RendererSettings } from '../../../../../src/main/threads/renderer-protocol.ts';
import { Status_State } from '../../../../../src/proto/generated/render.ts';
import { hostAccounts } from '../../../../../src/render/disk/accounts.ts';
import { NodeRenderFiles } from '../../../../../src/render/disk/node-files.ts';
import { HookSet } from '../../../../../src/render/hooks/hook-set.ts';
import type { RenderEvent } from '../../../../../src/render/model/events.ts';
import { HandlebarsEngine } from '../../../../../src/templates/engines/handlebars/engine.ts';
import { nodeResolver } from '../../../../../src/templates/resolver.ts';
import { FeedStore } from '../../../backends/embedded/feed-store.ts';
import { summarizeWait } from '../../../render/scenarios/support/summaries.ts';

const clock = new NodeClock();
let directory: string;
let channel: MessageChannel;
let store: FeedStore;
let events: RenderEvent[];

beforeEach(async () => {
  directory = await realpath(await mkdtemp(join(tmpdir(), 'confetd-worker-')));
  await mkdir(join(directory, 'conf.d'));
  await mkdir(join(directory, 'templates'));
  channel = new MessageChannel();
  store = new FeedStore();
  events = [];
});

afterEach(async () => {
  channel.port1.close();
  await rm(directory, { recursive: true, force: true });
});

/** Both ends of a real port, in one thread, over the real file system, commands and Handlebars. */
function connect(): RendererConnection {
  serveRenderer(channel.port2, {
    send: async () => undefined,
    clock,
    random: new NodeRandom(),
    files: new NodeRenderFiles(clock, silentLog),
    accounts: hostAccounts,
    isWorldReadable: async () => true,
    resolver: nodeResolver,
    run: commandRunner(clock),
    services: () => {
      throw new Error('no resource has a service');
    },
    env: {},
    engine: (extension, disk) =>
      Promise.resolve(extension === '.hbs' ? new HandlebarsEngine(disk ?? new NodeDisk()) : undefined),
  });
  return new RendererConnection(channel.port1, {
    clock,
    log: silentLog,
    feed: store,
    onEvent: (event) => events.push(event),
  });
}

function settings(more: Partial<RendererSettings> = {}): RendererSettings {
  return {
    confdir: directory,
    prefix: undefined,
    dataDirectory: undefined,
    cwd: directory,
    stateDirectory: join(directory, 'state'),
    intervalMs: 0,
    watchFiles: false,
    options: {},
    logLevel: 'debug',
    source: { type: 'embedded' },
    ...more,
  };
}

async function declare(name: string, template: string, more = ''): Promise<void> {
  await writeFile(
    join(directory, `conf.d/${name}.toml`),
    `[template]\nsrc = "${name}.hbs"\ndest = "${name}.out"\nkeys = ["/app"]\n${more}`,
  );
  await writeFile(join(directory, `templates/${name}.hbs`), template);
}

const out = (name: string): Promise<string> => readFile(join(directory, `${name}.out`), 'utf8');

async function shutDown(connection: RendererConnection, reloadTimeoutMs: number): Promise<void> {
  await connection.call('shutdown', reloadTimeoutMs);
  connection.close('it was shut down');
}

describe('a renderer behind a message port', () => {
  test("renders the member's keys and their changes, checks and reloads, and reports the result", async () => {
    await declare(
      'a',
      'v={{getv "/app/v"}}\n',
      `check_cmd = "grep -q v= {{.src}}"
reload_cmd = "cp {{.dest}} ${join(directory, 'reloaded')}"
`,
    );
    store.put({ '/app/v': '1' });
    const connection = connect();
    expect(await connection.call('start', settings())).toEqual([]);
    expect(summarizeWait(await connection.call('wait', 1, 10_000, {}))).toMatchObject({
      timedOut: false,
      errors: [],
    });
    expect(await out('a')).toBe('v=1\n');
    store.put({ '/app/v': '2', '/elsewhere': 'x' });
    expect(summarizeWait(await connection.call('wait', 2, 10_000, {}))).toMatchObject({
      files: [{ dest: join(directory, 'a.out'), revision: 2 }],
      timedOut: false,
      errors: [],
    });
    expect(await out('a')).toBe('v=2\n');
    expect(await readFile(join(directory, 'reloaded'), 'utf8')).toBe('v=2\n');
    const { resources, source, sourceRevision } = await connection.call('status');
    expect({ source, sourceRevision }).toEqual({ source: 'embedded', sourceRevision: 2 });
    expect(resources).toMatchObject([
      {
        name: 'a',
        status: { state: Status_State.UP_TO_DATE, appliedRevision: 2 },
        wantedRevision: 2,
        check: { ok: true },
        reload: { ok: true },
      },
    ]);
    expect(events.map(({ type }) => type)).toEqual(expect.arrayContaining(['written', 'reload', 'ready']));
    await shutDown(connection, 1000);
    await expect(connection.call('status')).rejects.toThrow('the renderer has stopped');
  });

  test('a wait on a lagging follower returns only after its revision is applied and rendered', async () => {
    await declare('a', '{{getv "/app/v"}}');
    store.put({ '/app/v': '1' });
    const connection = connect();
    await connection.call('start', settings());
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    // The revision of a put at another member, which this member has yet to apply.
    const waiting = connection.call('wait', 3, 10_000, {});
    store.put({ '/app/v': '2' });
    summarizeWait(await connection.call('wait', 2, 10_000, {}));
    expect(await Promise.race([waiting, connection.call('wait', 2, 10_000, {}).then(() => 'open')])).toBe(
      'open',
    );
    store.put({ '/app/v': '3' });
    expect(await waiting).toMatchObject({ files: [{ revision: 3 }], timedOut: false });
    expect(await out('a')).toBe('3');
    // A snapshot from the leader brings several revisions at once.
    const jumped = connection.call('wait', 5, 10_000, {});
    store.install(4, { '/app/v': '7' });
    expect(await jumped).toMatchObject({ files: [{ revision: 7 }], timedOut: false });
    expect(await out('a')).toBe('7');
    await shutDown(connection, 1000);
  });

  test('loads a changed configuration on reload, reports its errors, and keeps the last valid version', async () => {
    const setHooks = vi.spyOn(HookSet.prototype, 'setHooks');
    onTestFinished(() => setHooks.mockRestore());
    await declare('a', '{{getv "/app/v"}}');
    store.put({ '/app/v': '1' });
    const connection = connect();
    await connection.call('start', settings());
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    await declare('b', 'b {{getv "/app/v"}}');
    await writeFile(join(directory, 'conf.d/hook.toml'), '[[hook]]\ncommand = "true"');
    await writeFile(join(directory, 'conf.d/a.toml'), 'src = = 1');
    await connection.call('reload');
    store.put({ '/app/v': '2' });
    summarizeWait(await connection.call('wait', 2, 10_000, {}));
    expect([await out('a'), await out('b')]).toEqual(['2', 'b 2']);
    const { configErrors, resources } = await connection.call('status');
    expect(configErrors).toEqual([]);
    expect(resources[0]?.status?.reason?.message).toContain('a.toml:1:');
    expect(setHooks.mock.calls.map(([hooks]) => hooks.length)).toEqual([0, 1]);
    await shutDown(connection, 1000);
  });

  /** Starts from the state directory, as a new process would. */
  async function restarted(connection: RendererConnection): Promise<RendererConnection> {
    await shutDown(connection, 1000);
    channel = new MessageChannel();
    const next = connect();
    await next.call('start', settings());
    return next;
  }

  test('continues with the last valid conf.d, templates and partials after a restart that finds errors in them', async () => {
    await declare('a', '{{> part}} {{getv "/app/v"}}');
    await declare('b', 'b {{getv "/app/v"}}');
    await writeFile(join(directory, 'templates/part.hbs'), 'part');
    store.put({ '/app/v': '1' });
    let connection = connect();
    await connection.call('start', settings());
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    await rm(join(directory, 'templates/part.hbs'));
    await writeFile(join(directory, 'conf.d/b.toml'), 'mode = 0644');
    await writeFile(join(directory, 'templates/b.hbs'), 'b2 {{getv "/app/v"}}');
    for (const value of ['2', '3']) {
      connection = await restarted(connection);
      store.put({ '/app/v': value });
      const { errors } = summarizeWait(
        await connection.call('wait', store.revision, 10_000, { keys: ['/app/v'] }),
      );
      expect([await out('a'), await out('b')]).toEqual([`part ${value}`, `b2 ${value}`]);
      expect(errors).toEqual([
        expect.stringContaining('templates/a.hbs:1:'),
        expect.stringContaining('conf.d/b.toml:1:'),
      ]);
    }
    // The saved version of a.hbs is older than a partial of the same name.
    await writeFile(join(directory, 'templates/part.hbs'), 'new');
    await rm(join(directory, 'conf.d/b.toml'));
    await connection.call('reload');
    store.put({ '/app/v': '4' });
    expect(summarizeWait(await connection.call('wait', store.revision, 10_000, {}))).toMatchObject({
      errors: [],
    });
    expect([await out('a'), await out('b')]).toEqual(['new 4', 'b2 3']);
    await shutDown(connection, 1000);
  });

  test('keeps the last valid conf.d and templates while conf.d is empty, also across a restart', async () => {
    await declare('a', '{{getv "/app/v"}}');
    let connection = connect();
    await connection.call('start', settings());
    await rm(join(directory, 'conf.d/a.toml'));
    await connection.call('reload');
    connection = await restarted(connection);
    // That the directory goes too doesn't bring the resource back.
    await rm(join(directory, 'conf.d'), { recursive: true });
    connection = await restarted(connection);
    expect(await connection.call('status')).toMatchObject({ resources: [], configErrorCount: 0 });

    await mkdir(join(directory, 'conf.d'));
    await declare('a', '{{#if}}', 'broken');
    await connection.call('reload');
    store.put({ '/app/v': '1' });
    await connection.call('wait', store.revision, 10_000, {});
    expect(await out('a')).toBe('1');
    await shutDown(connection, 1000);
  });

  test('continues with the last valid template of a for_each too, whose items are known only later', async () => {
    await writeFile(
      join(directory, 'conf.d/a.toml'),
      '[template]\nsrc = "a.hbs"\ndest = "{{name}}.out"\nfor_each = "/app/*"\n',
    );
    await writeFile(join(directory, 'templates/a.hbs'), '{{@name}} {{getv @item}}');
    store.put({ '/app/v': '1' });
    let connection = connect();
    await connection.call('start', settings());
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    await writeFile(join(directory, 'templates/a.hbs'), '{{#if}}');
    connection = await restarted(connection);
    store.put({ '/app/v': '2', '/app/w': '1' });
    const { errors } = summarizeWait(await connection.call('wait', 2, 10_000, {}));
    expect(errors).toEqual([
      expect.stringMatching(/v\.out: .*a\.hbs:1:/),
      expect.stringMatching(/w\.out: .*a\.hbs:1:/),
    ]);
    expect([await out('v'), await out('w')]).toEqual(['v 2', 'w 1']);
    await shutDown(connection, 1000);
  });

  test('a wait for a key fails if a broken resource may read it, and otherwise only warns', async () => {
    await declare('a', '{{getv "/app/v"}}');
    store.put({ '/app/v': '1' });
    const connection = connect();
    await connection.call('start', settings());
    await writeFile(join(directory, 'templates/a.hbs'), '{{#if}}');
    await connection.call('reload');
    const error = expect.stringContaining('templates/a.hbs:1:');
    expect(summarizeWait(await connection.call('wait', 1, 10_000, { keys: ['/app/v'] }))).toMatchObject({
      errors: [error],
      warnings: [],
    });
    expect(summarizeWait(await connection.call('wait', 1, 10_000, { keys: ['/app/other'] }))).toMatchObject({
      errors: [],
      warnings: [error],
    });
    expect(summarizeWait(await connection.call('wait', 1, 10_000, {}))).toMatchObject({
      errors: [error],
      warnings: [],
    });
    const { resources } = await connection.call('status');
    expect(resources).toMatchObject([{ status: { state: Status_State.FAILED, reason: { message: error } } }]);
    // The keys of a file that was never valid are unknown.
    await writeFile(join(directory, 'conf.d/new.toml'), 'broken');
    await connection.call('reload');
    const unread = await connection.call('wait', 1, 10_000, { keys: ['/elsewhere'] });
    expect(keysMeantForUnloadable(unread.possibleReads, unread)).toEqual(['/elsewhere']);
    expect(summarizeWait(unread).warnings).toContainEqual(expect.stringContaining('new.toml:1:'));
    await shutDown(connection, 1000);
  });

  test('saves the active configuration so that only its owner can read it', async () => {
    await declare('a', '{{getv "/app/v"}}');
    const connection = connect();
    await connection.call('start', settings());
    await shutDown(connection, 1000);
    const { mode } = await stat(join(directory, 'state/configuration'));
    expect(mode & 0o777).toBe(0o600);
  });

  test('notices changed templates by itself', async () => {
    await declare('a', '{{getv "/app/v"}}');
    store.put({ '/app/v': '1' });
    const connection = connect();
    await connection.call('start', settings({ watchFiles: true }));
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    const rewritten = new Promise<void>((resolve) => {
      const look = setInterval(() => {
        if (events.filter(({ type }) => type === 'written').length < 2) return;
        clearInterval(look);
        resolve();
      }, 5);
    });
    await writeFile(join(directory, 'templates/a.hbs'), 'new {{getv "/app/v"}}');
    await rewritten;
    expect(await out('a')).toBe('new 1');
    await shutDown(connection, 1000);
  });

  test('rejects a failed call with its code, and all pending calls when the connection closes', async () => {
    const connection = connect();
    await connection.call('start', settings());
    await expect(connection.call('accept', '/nowhere')).rejects.toMatchObject({ code: 'not_found' });
    await declare('a', '{{getv "/app/v"}}');
    await connection.call('reload');
    const waiting = connection.call('wait', 5, 60_000, {});
    connection.close('its thread exited');
    await expect(waiting).rejects.toThrow('the renderer has stopped: its thread exited');
  });

  test('renders from files as well, with the same settings', async () => {
    await declare('a', '{{getv "/app/v"}}');
    await writeFile(join(directory, 'keys.yaml'), 'app:\n  v: from a file\n');
    const connection = connect();
    await connection.call(
      'start',
      settings({ source: { type: 'file', paths: [join(directory, 'keys.yaml')] } }),
    );
    summarizeWait(await connection.call('wait', 1, 10_000, {}));
    expect(await out('a')).toBe('from a file');
    await shutDown(connection, 1000);
  });
});
