import { randomUUID } from 'node:crypto';
import { AuthService } from '../../src/proto/generated/etcd_rpc.ts';
import { closedLoop } from '../closed-loop.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import { median } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';

const VALUE = Buffer.alloc(256, 'v');
const KEYS = 10_000;
/** Measurements alternate in this many pairs, because a server that has just started becomes faster. */
const PAIRS = { total: 11, minPerRound: 5 };
/** Time between two log-ins with a wrong password, in milliseconds. */
const ATTACK_EVERY_MS = 5;

/** Measures the overhead of authentication for puts, and their throughput during a password-guessing attack. */
export function users(bench: Bench): Promise<void> {
  return bench.interleaved('users', async (kind) => {
    const server = await Server.start(kind);
    try {
      await createUsers(server);
      for (const clients of [1, 100]) await measure(bench, server, clients);
    } finally {
      await server.remove();
    }
  });
}

async function measure(bench: Bench, server: Server, clients: number): Promise<void> {
  const windowMs = bench.quick ? 200 : 1000;
  const pairs = bench.perLongRound(PAIRS.total, PAIRS.minPerRound);
  const count = `${clients} client${clients === 1 ? '' : 's'}`;
  const cpu = { open: 0, authorized: 0 };
  const ratios: number[] = [];
  for (let pair = 0; pair <= pairs; pair++) {
    const modes = pair % 2 === 0 ? (['open', 'authorized'] as const) : (['authorized', 'open'] as const);
    for (const mode of modes) {
      const token = mode === 'open' ? undefined : await enable(server);
      const before = server.cpuMs();
      const { calls } = await puts(server, clients, windowMs, token);
      cpu[mode] = (server.cpuMs() - before) / calls;
      if (mode === 'authorized') await disable(server);
    }
    // The first pair warms the server up.
    if (pair > 0) ratios.push(cpu.authorized / cpu.open);
  }
  const cost = {
    name: `an authorized put, ${count}: processor time`,
    unit: '× open',
    better: 'lower',
  } as const;
  bench.report.add(cost, server.kind, median(ratios));
  // etcd's puts time out during the attack, and so does whatever follows it.
  if (server.kind === 'etcd') return;

  const token = await enable(server);
  const shares: number[] = [];
  for (let pair = 0; pair < pairs; pair++) {
    const baseline = await puts(server, clients, windowMs, token);
    const attacked = await duringAttack(server, () => puts(server, clients, windowMs, token));
    shares.push(attacked.perSecond / baseline.perSecond);
    // Passwords that still wait for their check would slow down the next baseline measurement.
    await puts(server, clients, windowMs, token);
  }
  const throughput = {
    name: `puts during wrong log-ins, ${count}`,
    unit: '× without',
    better: 'higher',
  } as const;
  bench.report.add(throughput, server.kind, median(shares));
  await disable(server);
}

async function duringAttack<Result>(server: Server, run: () => Promise<Result>): Promise<Result> {
  const attacker = await LoadClient.connect(server.endpoint);
  const attack = setInterval(() => tryPassword(attacker, randomUUID()), ATTACK_EVERY_MS);
  try {
    return await run();
  } finally {
    clearInterval(attack);
    attacker.close();
  }
}

async function puts(server: Server, clients: number, measureMs: number, token: string | undefined) {
  const client = await LoadClient.connect(
    server.endpoint,
    Math.ceil(clients / 10),
    token === undefined ? {} : { token },
  );
  const message = (sequence: number) => put(String(sequence % KEYS).padStart(8, '0'), VALUE);
  return await closedLoop({ client, clients, path: PATHS.put, message, warmUpMs: 0, measureMs }).finally(() =>
    client.close(),
  );
}

function tryPassword(attacker: LoadClient, password: string): void {
  const { path, requestSerialize } = AuthService.authenticate;
  // The call is expected to be denied.
  attacker.start(path, requestSerialize({ name: 'bench', password }), () => {});
}

async function createUsers(server: Server): Promise<void> {
  for (const name of ['root', 'bench']) {
    await post(server, 'user/add', { name, password: name });
    await post(server, 'role/add', { name });
    await post(server, 'user/grant', { user: name, role: name });
  }
  const [key, range_end] = ['0', ':'].map((text) => Buffer.from(text).toString('base64'));
  await post(server, 'role/grant', { name: 'bench', perm: { permType: 'READWRITE', key, range_end } });
}

/** Returns a token of the user `bench`. */
async function enable(server: Server): Promise<string> {
  await post(server, 'enable', {});
  return await logIn(server, 'bench');
}

async function disable(server: Server): Promise<void> {
  await post(server, 'disable', {}, await logIn(server, 'root'));
}

async function logIn(server: Server, name: string): Promise<string> {
  return (await post(server, 'authenticate', { name, password: name })).token ?? '';
}

async function post(server: Server, path: string, body: object, token = ''): Promise<{ token?: string }> {
  const response = await fetch(`http://${server.endpoint}/v3/auth/${path}`, {
    method: 'POST',
    headers: token === '' ? {} : { authorization: token },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json()) as { token?: string };
}
