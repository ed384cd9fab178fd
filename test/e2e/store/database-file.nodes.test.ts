// A member's database, as other programs meet it. The test's own process plays the part of `sqlite3`.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '../../../src/store/mvcc/backend/sqlite/driver.ts';
import { Daemon, directoryWith } from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

async function startMember(): Promise<Daemon> {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await daemon.confetctl('put', '/a', '1');
  return daemon;
}

function databaseDirectory({ dataDir }: Daemon): string {
  const snap = join(dataDir, 'member/snap');
  return join(snap, readdirSync(snap).find((name) => /^db(-\w+)?$/.test(name)) ?? '');
}

/** Opens the database in SQLite's default way, and runs statements. Returns a function that closes it. */
function visit(daemon: Daemon, sql: string): () => void {
  const connection = openDatabase(':memory:');
  onTestFinished(() => connection.close());
  connection.exec(`ATTACH '${databaseDirectory(daemon)}/state.db' AS state; ${sql}`);
  return () => connection.exec('DETACH state');
}

async function failedStart({ dataDir }: Daemon, options = {}): Promise<string> {
  const { process: child } = await Daemon.spawn({ dataDir, args: ['--no-render'], ...options });
  expect((await child.exited).code, child.output).not.toBe(0);
  return child.output;
}

test('a running member locks others out, also after a snapshot and a defrag, and its files are private', async () => {
  const daemon = await startMember();
  for (const command of [['get', '/a'], ['snapshot', 'save', join(directoryWith({}), 'saved')], ['defrag']]) {
    expect(await daemon.confetctl(...command)).toMatchObject({ code: 0 });
    expect(() => visit(daemon, 'SELECT * FROM latest')).toThrow('database is locked');
    const directory = databaseDirectory(daemon);
    const modes = readdirSync(directory).map((name) => [name, statSync(join(directory, name)).mode & 0o777]);
    expect(Object.fromEntries(modes)).toEqual({ 'state.db': 0o600, 'state.db-wal': 0o600 });
  }
});

test('a start says that another process has the database', async () => {
  const daemon = await startMember();
  await daemon.stop();
  const close = visit(daemon, 'SELECT * FROM latest');
  expect(await failedStart(daemon)).toContain('another process has opened the database');
  close();
  await daemon.restart();
});

test('harmless objects in a stopped database are no damage', async () => {
  const daemon = await startMember();
  await daemon.stop();
  visit(
    daemon,
    `CREATE TABLE state.notes (key REFERENCES latest (key)); INSERT INTO notes SELECT key FROM latest;
    CREATE VIEW state.names AS SELECT key FROM latest; CREATE INDEX state.by_value ON latest (value);
    ANALYZE state; VACUUM state`,
  )();
  await daemon.restart();
  expect(await daemon.confetctl('del', '/a')).toMatchObject({ stdout: '1\n' });
  expect(await daemon.confetctl('snapshot', 'save', join(directoryWith({}), 'saved'))).toMatchObject({
    code: 0,
  });
  await daemon.stop();
  // Outdated statistics would make searches slow.
  expect(() => visit(daemon, 'SELECT * FROM notes, state.sqlite_stat1')).toThrow(/no such table.*stat1/);
});

test.each([
  ['TRIGGER', 'TRIGGER state.added AFTER INSERT ON LATEST BEGIN DELETE FROM past; END'],
  ['INDEX', 'UNIQUE INDEX state.added ON latest (value)'],
])('an added %s that could change rows is refused until it is dropped', async (type, definition) => {
  const daemon = await startMember();
  await daemon.stop();
  visit(daemon, `CREATE ${definition}`)();
  expect(await failedStart(daemon)).toContain(`DROP ${type} added`);
  visit(daemon, `DROP ${type} added`)();
  await daemon.restart();
});

test.each([
  ['ends text at a zero byte', "'concat(header, key,', 'concat(header, substr(CAST(key AS TEXT), 1),'"],
  ['joins rows in another order', `"group_concat(part, '')", "group_concat(part, '' ORDER BY part)"`],
])('an SQLite that %s is refused, and the data is not called damaged', async (_what, replacement) => {
  const daemon = await startMember();
  await daemon.stop();
  const directory = directoryWith({
    'other-sqlite.cjs': `const require_ = module.constructor.prototype.require;
      module.constructor.prototype.require = function (name) {
        const real = require_.call(this, name);
        if (!/[:/]sqlite$/.test(name)) return real;
        return { DatabaseSync: function (path) {
          const connection = new real.DatabaseSync(path);
          const prepare = connection.prepare.bind(connection);
          return Object.defineProperty(connection, 'prepare', { value: (sql) => prepare(sql.replace(${replacement})) });
        } };
      };`,
  });
  const env = { NODE_OPTIONS: `--require ${directory}/other-sqlite.cjs` };
  const output = await failedStart(daemon, { program: NPM_CONFETD, env });
  expect(output).toMatch(/can't use SQLite 3\.\d+/);
  expect(output).not.toContain('damaged');
  await daemon.restart();
});
