import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { confetctl, RunningCommand } from '../../support/confetctl.ts';
import { Daemon, eventually, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { RENDERER_DOWN } from '../../support/messages.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { peers } from '../../support/peers.ts';
import { NPM_CONFETD } from '../../support/programs.ts';
import { eachStore, type StoreKind } from '../../support/stores.ts';
import { Backend, Balancer } from '../fleet/balancers.ts';
import { HostileClient } from './hostile-client.ts';

const ROUNDS = NIGHTLY ? 3 : 1;
const TEST_TIMEOUT_MS = ROUNDS * 300_000;
/** A renderer that needs more than this crashes. */
const HEAP_MB = 256;
/** For the whole process, which may include the store. */
const MAX_RESIDENT_MB = 768;

const VALUE_SECRET = 'secret-of-a-value';
const TEMPLATE_SECRET = 'secret-of-a-template';

const USERS = [
  ...['user add root:pw', 'user grant-role root root'],
  ...['role add host', 'role grant-permission host read / --prefix'],
  'role grant-permission host readwrite /_confetd/ --prefix',
  'role grant-permission host readwrite /_confetd.private/ --prefix',
  'role add deployer --deploy /web/',
  'role add server --register /web/',
  'role add hostile --register /batch/',
  ...['host', 'deployer', 'server', 'hostile'].flatMap((name) => [
    `user add ${name}:pw`,
    `user grant-role ${name} ${name}`,
  ]),
  'auth enable',
];

/**
 * Adds a rollout to the balancer's file. The check of `db` fails and quotes a value. The other files read only the hostile
 * client's keys, and the check of `checked` fails and quotes the template's text.
 */
function configure({ directory }: Balancer): void {
  const resource = (name: string, src: string, keys: string) =>
    `[[template]]\nsrc = "${src}"\ndest = "${directory}/${name}"\nkeys = ["${keys}"]\n`;
  writeFiles(directory, {
    'conf.d/web.toml': `${readFileSync(join(directory, 'conf.d/web.toml'), 'utf8')}rollout = { healthy_for = "100ms" }\n`,
    'conf.d/db.toml': `${resource('db', 'db.tmpl', '/db')}sensitive = false\ncheck_cmd = "! grep secret {{.src}}"\n`,
    'conf.d/batch.toml': ['paused', 'jobs'].map((name) => resource(name, 'batch.tmpl', '/batch')).join(''),
    'conf.d/checked.toml': `${resource('checked', 'batch.tmpl', '/batch')}check_cmd = "! grep -m1 -B1 ^job {{.src}}"\n`,
    'templates/db.tmpl': 'password {{getv "/db/password" ""}}\n',
    'templates/batch.tmpl': `auth ${TEMPLATE_SECRET}\n{{range gets "/batch/*"}}job {{base .Key | raw}}\n{{end}}`,
  });
}

/** Starts a member, or etcd and a store proxy, with the users above. */
async function startHost(kind: StoreKind, cwd: string): Promise<Daemon> {
  const addUsers = async (endpoint: string) => {
    for (const line of USERS)
      expect(await confetctl(['--endpoints', endpoint, ...line.split(' ')])).toMatchObject({ exitCode: 0 });
  };
  const args = ['--confdir', cwd, '--name', 'lb'];
  if (kind.isEtcd) {
    const store = await kind.start('--bcrypt-cost=4');
    onTestFinished(async () => {
      await store.stop();
    });
    await addUsers(store.endpoint);
    args.push(...store.proxyFlags, '--user=host:pw');
  }
  const env = { NODE_OPTIONS: `--max-old-space-size=${HEAP_MB}` };
  const daemon = await Daemon.start({ program: NPM_CONFETD, cwd, env, args });
  onTestFinished(async () => {
    await daemon.kill();
  });
  if (kind.isEtcd) return daemon;
  // A single member stores no reports, and holds no lease, until there has been another host.
  const other = spawnConfetd([
    ...['--backend', 'etcdv3', '--node', daemon.url, '--name', 'other'],
    ...['--confdir', scratch(), '--state-dir', scratch()],
  ]);
  await eventually(
    async () => expect((await daemon.confetctl('get', '/_confetd/alive/lb')).stdout).not.toBe(''),
    { what: () => other.output },
  );
  await other.end('SIGTERM');
  await daemon.confetctl('forget', 'other');
  await addUsers(daemon.endpoint);
  return daemon;
}

function peakResidentMb({ process: { pid } }: Daemon): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024;
}

describe.skipIf(!peers('nginx')).each(eachStore())(`on $name, with the seed ${SEED}`, (kind) => {
  test('a hostile client with --register spoils nothing of others, and learns no secret', {
    timeout: TEST_TIMEOUT_MS,
  }, async () => {
    const balancer = await Balancer.create('nginx');
    const file = (name: string) => join(balancer.directory, name);
    configure(balancer);
    const daemon = await startHost(kind, balancer.directory);
    const { endpoint } = daemon;
    const argv = (user: string, line: string) => [
      ...['--endpoints', endpoint, `--user=${user}:pw`, '--command-timeout=30s'],
      ...line.split(' '),
    ];
    const as = async (user: string, line: string) => {
      const { exitCode, stdout, stderr } = await confetctl(argv(user, line));
      return `${stdout}${stderr}exit ${exitCode}`;
    };

    await eventually(async () => expect(await as('root', 'wait')).toMatch(/exit 0$/));
    await eventually(async () => expect(await as('root', 'get /_confetd/alive/lb')).toContain('alive/lb'));
    await balancer.start();
    expect(await as('root', `pause ${file('paused')}`)).toMatch(/exit 0$/);
    const pausedText = readFileSync(file('paused'), 'utf8');
    expect(await as('root', `put --wait --check=false /db/password ${VALUE_SECRET}`)).toMatch(
      /check failed.*exit 1$/s,
    );

    const files = ['config', 'db', 'paused', 'jobs', 'checked'].map(file);
    const target = { endpoint, user: 'hostile', files, foreignKeys: ['/db/password', '/web/a'] };
    const hostile = await HostileClient.connect(target, SEED);
    onTestFinished(() => hostile.close());
    const receivedWith = (text: string) => [...hostile.received].filter((one) => one.includes(text));
    await hostile.askAboutOthers();
    // The client gets answers about the failed file, so these could contain its secret.
    await eventually(() => expect(receivedWith('"state":"unapplied"').join()).toContain(file('db')));
    // The host hasn't yet needed a lease for rollouts.
    await hostile.attack();

    const backend = await Backend.start();
    const server = JSON.stringify({ address: backend.address });
    const duringAttack = async <T>(task: Promise<T>) => (await Promise.all([task, hostile.attack()]))[0];
    /** Keeps a request to the server open from before a drain until the end of an attack. */
    const drainsDuringAttack = async (drain: () => Promise<string>) => {
      const request = await backend.hold(balancer);
      let isReleased = false;
      const drained = drain().then((output) => ({ output, isReleased }));
      await duringAttack(waitForFile(file('config'), (text) => !text.includes(backend.address)));
      isReleased = true;
      backend.release();
      expect(await drained).toEqual({ output: expect.stringMatching(/drained.*exit 0$/s), isReleased: true });
      expect(await request.result).toBe('done');
    };
    for (let round = 0; round < ROUNDS; round++) {
      expect(await duringAttack(as('deployer', `put --wait --strict --timeout=2m /web/a ${server}`))).toMatch(
        /exit 0$/,
      );
      await drainsDuringAttack(() => as('deployer', 'del --drain --timeout=2m /web/a'));

      const registration = new RunningCommand(
        argv('server', `register --ttl=5m --drain-timeout=2m --stop-delay=0 /web/b ${server}`),
      );
      await registration.printedOnStderr('registered');
      // The wait for a later change of the file includes the registration.
      expect(
        await as(
          'deployer',
          `put --wait --timeout=2m /web/off {"address":"127.0.0.1:${round + 2}","off":true}`,
        ),
      ).toMatch(/exit 0$/);
      await drainsDuringAttack(async () => {
        registration.signal('SIGTERM');
        const { stderr, exitCode } = await registration.result;
        return `${stderr.replace('not drained', 'failed')}exit ${exitCode}`;
      });
    }

    for (const action of ['pause', 'resume'])
      expect(await as('root', `${action} ${file('jobs')} --hosts lb`)).toMatch(/exit 0$/);
    expect(await as('root', 'put --wait /batch/last 1')).not.toMatch(/exit 0$/);
    await waitForFile(file('jobs'), (text) => text.includes('last'));
    // The host's private texts have both secrets, so the client could have learned them there.
    const texts = await as('root', 'get --prefix /_confetd.private/');
    const reports = await as('deployer', 'get --prefix /_confetd/');
    for (const secret of [VALUE_SECRET, TEMPLATE_SECRET])
      expect([texts.includes(secret), reports.includes(secret)]).toEqual([true, false]);
    expect.soft(readFileSync(file('paused'), 'utf8')).toBe(pausedText);
    expect.soft([...hostile.controlled]).toEqual([]);
    expect.soft(receivedWith(VALUE_SECRET)).toEqual([]);
    expect.soft(receivedWith(TEMPLATE_SECRET)).toEqual([]);
    expect.soft(daemon.process.output).not.toContain(RENDERER_DOWN);
    expect(peakResidentMb(daemon)).toBeLessThan(MAX_RESIDENT_MB);
  });
});
