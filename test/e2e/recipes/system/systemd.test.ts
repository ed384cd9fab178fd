import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { type FilledRecipe, fillRecipe } from '../../../../src/render/confdir/recipes/fill.ts';
import { Recipes } from '../../../../src/render/confdir/recipes/recipes.ts';
import { linuxOs } from '../../../../src/services/os/linux/operating-system.ts';
import type { Service } from '../../../../src/services/service.ts';
import { createServices } from '../../../../src/services/services.ts';
import type { ServiceResult } from '../../../../src/services/types.ts';
import { activate } from '../../../support/activate.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { queryHttp } from '../query.ts';
import { UnitManager } from './unit-manager.ts';

const NAME = 'answer.service';
const host = { ...linuxOs(new NodeClock()), hasSystemd: () => Promise.resolve(true) };
const signal = new AbortController().signal;
const { PATH } = process.env;
let directory: string;
let file: string;
let port: number;
let manager: UnitManager;

/** A daemon that serves the number in its file on the port in its file, and exits on any error. */
const DAEMON = `
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
let server, answer;
const read = () => {
  const { include, port, ...text } = JSON.parse(readFileSync(process.argv[2], 'utf8'));
  if (include) readFileSync(include);
  answer = text.answer;
  if (server?.address().port === port) return;
  server?.close();
  server = createServer((_request, response) => response.end(String(answer))).listen(port, '127.0.0.1');
};
process.on('SIGHUP', read);
read();
`;

const unit = { execReload: 'kill -HUP $MAINPID', restart: 'on-failure' } as const;
const config = (more: object = {}): string => JSON.stringify({ answer: 1, port, ...more });
const expectServes = (answer: number) => eventually(async () => expect(await queryHttp(port)).toBe(answer));

function recipe(settings: Readonly<Record<string, string>> = {}): FilledRecipe {
  const found = new Recipes().find(NAME);
  if ('error' in found) throw new Error(found.error);
  const values = [...found.settings].map(
    ([name, { fallback = '' }]) => [name, settings[name] ?? fallback] as const,
  );
  return fillRecipe(found, new Map(values));
}

async function start(more: object = {}, settings: Readonly<Record<string, string>> = {}): Promise<Service> {
  manager = new UnitManager(NAME, {
    ...unit,
    execStart: `${process.execPath} ${directory}/daemon.mjs ${file}`,
    ...more,
  });
  await manager.serve(directory);
  manager.start();
  await expectServes(1);
  const probe = { http: `http://127.0.0.1:${port}`, tcp: undefined, command: undefined, timeoutMs: 1_000 };
  return createServices(host)({ ...recipe(settings).spec, probe, reloadTimeoutMs: 3_000 });
}

/** Replaces the file as the renderer does, and rolls it back if the service rejects it. */
async function change(service: Service, text: string): Promise<ServiceResult> {
  const before = readFileSync(file);
  const after = Buffer.from(text);
  writeFileSync(file, after);
  const result = await activate(
    service,
    { files: [{ dest: file, before, after }], purpose: 'change', checkMs: 0 },
    signal,
  );
  if (result.status !== 'rejected') return result;
  writeFileSync(file, before);
  const files = [{ dest: file, before: after, after: before }];
  if (result.notified) {
    const restored = await activate(service, { files, purpose: 'rollback', checkMs: 0 }, signal);
    expect(restored, restored.reason).toMatchObject({ status: 'active' });
  }
  return result;
}

beforeAll(() => {
  directory = scratch();
  file = join(directory, 'answer.json');
  process.env.PATH = `${directory}:${PATH}`;
});
afterAll(() => {
  process.env.PATH = PATH;
});
beforeEach(async () => {
  port = await claimPort();
  writeFiles(directory, { 'daemon.mjs': DAEMON, 'answer.json': config() });
  return () => manager.close();
});

test('a unit loads a valid change', async () => {
  const service = await start();
  expect(await change(service, config({ answer: 2 }))).toMatchObject({ status: 'active' });
  await expectServes(2);
});

test('a unit keeps serving the old configuration after each bad change, although systemctl reload succeeds', async () => {
  const service = await start();
  const occupied = createServer().listen(0, '127.0.0.1');
  await once(occupied, 'listening');
  const address = occupied.address();
  const bad = [
    '}}} {{{',
    config({ include: join(directory, 'missing') }),
    config({ port: typeof address === 'object' ? address?.port : 0 }),
  ];
  for (const text of bad) {
    const { status, steps } = await change(service, text);
    expect([status, steps[0]?.text]).toEqual(['rejected', `systemctl reload ${NAME}: exit 0`]);
    await expectServes(1);
  }
  occupied.close();
});

test('a unit that has failed is started again with the new file', async () => {
  const service = await start({ restart: 'no' });
  manager.kill('SIGKILL');
  expect(await change(service, config({ answer: 2 }))).toMatchObject({ status: 'active' });
  await expectServes(2);
});

test('a unit is started again if the reload of a rollback kills it while systemd is restarting it', async () => {
  const slow = join(directory, 'slow');
  const daemon = `${process.execPath} ${directory}/daemon.mjs ${file}`;
  // The daemon has no SIGHUP handler while it starts, and systemd treats death by SIGHUP as a clean exit.
  const service = await start({ execStart: `sh -c 'rm ${slow} && exec sleep 60; exec ${daemon}'` });
  await change(service, config({ answer: 2 }));
  writeFileSync(slow, '');
  manager.kill('SIGKILL');
  await eventually(() => expect(existsSync(slow)).toBe(false));
  const files = [{ dest: file, before: readFileSync(file), after: Buffer.from(config()) }];
  writeFileSync(file, config());
  expect(await activate(service, { files, purpose: 'rollback', checkMs: 0 }, signal)).toMatchObject({
    status: 'active',
  });
  await expectServes(1);
});

test('a unit that was stopped is left alone', async () => {
  const service = await start();
  await manager.stop();
  expect(await change(service, config({ answer: 2 }))).toMatchObject({ status: 'stopped', notified: false });
});

test("the change is rejected if the unit's reload hangs", async () => {
  const hang = join(directory, 'hang');
  const service = await start({ execReload: `rm ${hang} && sleep 4; ${unit.execReload}` });
  writeFileSync(hang, '');
  const { status, reason } = await change(service, config({ answer: 2 }));
  expect([status, reason]).toEqual(['rejected', `systemctl reload ${NAME}: timed out after 3s`]);
  await expectServes(1);
});

test('a unit without ExecReload= is restarted only if the resource says so', async () => {
  const service = await start({ execReload: undefined }, { action: 'restart' });
  const verified = await host.run(recipe().verifyCmd ?? '', { timeoutMs: 3_000 });
  expect(verified).toMatchObject({ ok: false, output: expect.stringContaining('action = "restart"') });
  expect(await host.run(recipe({ action: 'restart' }).verifyCmd ?? '', { timeoutMs: 3_000 })).toMatchObject({
    ok: true,
  });
  expect(await change(service, config({ answer: 2 }))).toMatchObject({ status: 'active' });
  await expectServes(2);
});
