import { connect, type Socket } from 'node:net';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import type { Command } from '../distributions.ts';
import { ProcessGroup } from '../reloads/process-group.ts';
import { Service, type ServiceKind } from '../reloads/services.ts';
import { SLOW_PATH } from '../reloads/upstreams.ts';
import { Server } from '../servers.ts';
import { type App, askName, prepareApp } from './app.ts';
import { Clients, TIMEOUT_MS } from './clients.ts';
import { CONFETD, confetctl, run } from './methods.ts';
import { type RollResult, type Scale, until } from './roll.ts';

const OTHER_PATH = '/other';
const ENDLESS_MS = 3_600_000;

interface Color {
  readonly name: string;
  readonly apps: readonly App[];
}

/** Switches a load balancer between two pairs of servers under load, and restarts each pair when it is drained. */
export async function switchColors(kind: ServiceKind, scale: Scale): Promise<RollResult> {
  const directory = await makeDirectory('apps');
  const store = await Server.start(CONFETD.store);
  const processes = new Map<Command, ProcessGroup>();
  const endless: Socket[] = [];
  let service: Service | undefined;
  try {
    const prepare = (number: number) => prepareApp(directory, number, scale.slowMs);
    let active: Color = { name: 'blue', apps: [await prepare(1), await prepare(2)] };
    let idle: Color = { name: 'green', apps: [await prepare(3), await prepare(4)] };
    const other = await prepareApp(directory, 5, ENDLESS_MS);
    for (const app of [...active.apps, ...idle.apps, other]) await startApp(app);
    await run(confetctl(store.endpoint, 'put', '/more', active.name));
    service = await Service.start(withColors(kind, [active, idle], other), {});
    start(await CONFETD.prepareHost(service, store.endpoint), service.directory);
    const wait = confetctl(store.endpoint, 'wait', '--drain=127.0.0.1:1');
    await until('the host is ready', () => run(wait).then(Boolean, () => false));

    const { port } = service;
    const clients = new Clients([service], scale);
    return await clients.during(async () => {
      const delaysMs: number[] = [];
      for (let count = 0; count < scale.switches; count++) {
        // This request keeps the worker running, and with it HAProxy's idle connections.
        const socket = connect(port, '127.0.0.1').on('error', () => {});
        socket.write(`GET ${OTHER_PATH} HTTP/1.1\r\nhost: a\r\n\r\n`);
        endless.push(socket);
        const addresses = active.apps.map(({ address }) => address).join();
        await run(confetctl(store.endpoint, 'put', `--drain=${addresses}`, '/more', idle.name));
        await Promise.all(active.apps.map(async ({ command }) => processes.get(command)?.stop(TIMEOUT_MS)));
        delaysMs.push(clients.msSinceLastRequest(active.apps.map(({ name }) => name)));
        // A request that the drain has missed finds its server stopped, and the next servers get their long requests.
        await clients.untilSteady();
        for (const app of active.apps) await startApp(app);
        [active, idle] = [idle, active];
      }
      return { delaysMs };
    });
  } finally {
    for (const socket of endless) socket.destroy();
    await Promise.all([...processes.values()].map((process) => process.stop()));
    await store.remove();
    await service?.remove();
    await removeDirectory(directory);
  }

  function start(command: Command, cwd: string): void {
    const [program, ...args] = command;
    processes.set(command, new ProcessGroup(program, args, cwd));
  }

  async function startApp({ name, port, command }: App): Promise<void> {
    start(command, directory);
    await until(`${name} responds`, async () => (await askName(port)) === name);
  }
}

/** Gives a load balancer a backend for each color, of which the key `/more` selects one, and a route to `other`. */
function withColors(kind: ServiceKind, colors: readonly [Color, Color], other: App): ServiceKind {
  const groups = (format: (name: string, apps: readonly App[]) => string): string =>
    colors.map(({ name, apps }) => format(name, apps)).join('\n');
  return {
    ...kind,
    text(port, { more }) {
      const text = kind.text(port, { servers: () => '', more: '' });
      const selected = more || colors[0].name;
      if (kind.name === 'nginx')
        return text
          .replace(
            /upstream web \{[^}]*\}/,
            groups(
              (name, apps) =>
                `upstream ${name} { ${apps.map(({ address }) => `server ${address};`).join(' ')} }`,
            ),
          )
          .replace('http://web', `http://${selected}`)
          .replace(
            'location /',
            `location ${OTHER_PATH} { proxy_pass http://${other.address}${SLOW_PATH}; proxy_read_timeout 1h; } $&`,
          );
      return text.replace(
        /default_backend web.*/s,
        `use_backend other if { path ${OTHER_PATH} }
    default_backend ${selected}
backend other
    timeout server 1h
    http-request set-path ${SLOW_PATH}
    server other ${other.address}
${groups((name, apps) => [`backend ${name}`, ...apps.map((app) => `    server ${app.name} ${app.address}`)].join('\n'))}
`,
      );
    },
  };
}
