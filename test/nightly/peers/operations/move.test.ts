import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from '../../../e2e/operations/lan.ts';
import { eventually, scratch } from '../../../support/daemon.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';
import { peers } from '../../../support/peers.ts';

const page = new Page('how-to/external-etcd.md');
const MEMBERS = ['a', 'b', 'c'];
const ETCD = ['x', 'y', 'z'];
/** A proxy of the members. */
const PROXY = 'd';
const SNAPSHOT = '/var/backups/confetd/final.db';
/** Long enough for a busy machine. */
const TTL = '60s';
const PATIENTLY = { timeoutMs: 90_000 };

/** Logs each version of a file, and logs the input of two hooks, which fail while a file exists. */
const RESOURCES = `
[[template]]
src = "servers.tmpl"
dest = "/etc/servers.conf"
keys = ["/services", "/counter"]
reload_cmd = "cat /etc/servers.conf >>/home/versions"
${['host', 'cluster']
  .map(
    (once) => `
[[hook]]
keys = ["/services", "/counter"]
command = "sh /home/hook ${once}"
on_gap = "run"
once = "${once}"`,
  )
  .join('\n')}`;

const HOOK = `[ ! -e /home/hold-$1 ] || exit 1
[ -z "\${CONFETD_GAP-}" ] || echo $CONFETD_GAP >>/home/gaps
cat >>/home/events-$1`;

/** Puts 1, 2, 3 and so on, and repeats each put until it is acknowledged. */
const WRITER = `at=1
until [ -e done ]; do
  request="{\\"key\\":\\"$(printf /counter | base64)\\",\\"value\\":\\"$(printf $at | base64)\\"}"
  until curl -fsm 60 -d "$request" http://127.0.0.1:2379/v3/kv/put | grep -q '"revision"'; do sleep 0.1; done
  echo $at >next; mv next written
  at=$((at + 1)); sleep 0.1
done`;

interface HookEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly value: string;
}

const inBackground = (command: string, name: string): string =>
  `setsid ${command.trim()} >/home/${name}.log 2>&1 </dev/null & echo $! >/home/${name}.pid`;

/** Adapts a command of the page to another host of etcd. */
const onEtcd = (script: string, host: string): string =>
  script
    .replace('--name x', `--name ${host}`)
    .replaceAll('-urls http://10.0.0.4', `-urls http://10.0.0.${4 + ETCD.indexOf(host)}`);

describe.skipIf(!canEnterMachine() || !peers('etcd', 'etcdctl', 'etcdutl'))(
  'docs/how-to/external-etcd.md: the move to etcd',
  { timeout: LAN_TEST_TIMEOUT_MS },
  () => {
    let lan: Lan;
    afterEach(() => lan?.close());

    const lines = async (host: string, file: string): Promise<string[]> =>
      (await lan.run(host, `touch ${file}; cat ${file}`)).split('\n').slice(0, -1);

    async function deploy(host: string): Promise<void> {
      await lan.write(host, '/home/hook', HOOK);
      const template = '{{range gets "/services/*"}}{{.Value}} {{end}}#{{getv "/counter" "0"}}';
      await lan.write(host, '/etc/confetd/templates/servers.tmpl', template);
      await lan.write(host, '/home/servers.toml', RESOURCES);
      await lan.run(host, 'mv servers.toml /etc/confetd/conf.d; rm /etc/confetd/conf.d/app.toml');
      await register(host, host);
    }

    const register = (host: string, name: string, ttl = TTL) =>
      lan.run(host, inBackground(`confetctl register --ttl ${ttl} /services/${name} ${name}`, name));

    /** Waits until the file has these servers, and begins a new log of its versions. */
    async function startWith(hosts: readonly string[], servers: string): Promise<void> {
      for (const host of hosts)
        await lan.expectOutput(host, 'tail -n 1 versions', new RegExp(`^${servers} #`));
      await lan.runOnAll(hosts, ': >versions');
    }

    async function startSingleEtcd(): Promise<void> {
      const alone =
        '--initial-advertise-peer-urls http://10.0.0.4:2380 --initial-cluster x=http://10.0.0.4:2380';
      await lan.run('x', inBackground(`${page.block('start on x').trim()} ${alone}`, 'etcd'));
    }

    async function switchMembers(members: readonly string[]): Promise<void> {
      for (const host of members) {
        await lan.append(host, page.block('a proxy of etcd'));
        await lan.run(host, page.block('switch each member'));
      }
    }

    async function expectBlocked(hosts: readonly string[], servers: readonly string[]): Promise<void> {
      let checked = '';
      const check = async (): Promise<void> => {
        checked = await lan.run('a', `${page.block('check')}confetctl status 2>&1 || true`);
        expect(checked.match(/(?<=^\/services\/)\w+/gm)).toEqual(servers);
        for (const host of hosts) expect(checked).toMatch(new RegExp(`^(BLOCKED|FAILED) +${host} `, 'm'));
      };
      await eventually(check, { ...PATIENTLY, what: () => checked });
      // A host whose hook fails is FAILED in the snapshot's report too. So the test also waits until the former members
      // have replaced those reports, which takes them up to five seconds, and until each host has blocked its file.
      await lan.expectOutput('a', 'confetctl get --prefix /_confetd/hosts/', /^(?!.*"member")/s);
      for (const host of hosts)
        await lan.expectOutput(host, 'confetctl status --local || true', /^BLOCKED +\/etc\/servers\.conf/m);
    }

    test('under traffic, every server stays in every file, and every change reaches the hooks', async () => {
      const hosts = [...MEMBERS, PROXY];
      lan = await Lan.start(...MEMBERS, ...ETCD, PROXY);
      await lan.cluster(MEMBERS);
      const proxySettings = new Page('how-to/cluster.md').block('/etc/default/confetd on a proxy');
      await lan.configure(PROXY, `${proxySettings}ETCD_NAME=${PROXY}`);
      await lan.run(PROXY, 'systemctl start confetd');
      await Promise.all(hosts.map(deploy));
      await register('a', 'm');
      await register(PROXY, 'n');
      await startWith(hosts, 'a b c d m n');
      for (const host of hosts)
        await lan.expectOutput(host, 'confetctl status --local', /(up to date.*servers#\d.*){2}/s);

      await lan.write('b', '/home/writer', WRITER);
      const writer = lan.run('b', 'bash writer', LAN_TEST_TIMEOUT_MS);
      writer.catch(() => {});
      const written = async (): Promise<number> => Number((await lines('b', 'written'))[0] ?? 0);
      const moreWrites = async (): Promise<void> => {
        const before = await written();
        await eventually(async () => expect(await written()).toBeGreaterThan(before + 3), PATIENTLY);
      };
      await moreWrites();
      // These hooks are still behind when the old store stops.
      await lan.runOnAll(hosts, 'touch hold-cluster');
      await lan.runOnAll(['c', PROXY], 'touch hold-host');
      await moreWrites();

      // The owner of this key dies during the move.
      const lease = (await lan.run('a', 'confetctl lease grant 5')).split(' ')[1];
      await lan.run('a', `confetctl put --lease ${lease} /ghost 1 || true; ${page.block('freeze')}`);
      // The hosts share the temporary directory.
      const copy = join(scratch(), 'final.db');
      await lan.run('a', `cp ${SNAPSHOT} ${copy}`);
      for (const host of ETCD)
        await lan.run(host, `cp ${copy} ${SNAPSHOT}; ${onEtcd(page.block('restore on x'), host)}`);
      await switchMembers(MEMBERS);
      for (const host of ETCD)
        await lan.run(host, inBackground(onEtcd(page.block('start on x'), host), 'etcd'));
      await moreWrites();
      await expectBlocked(hosts, [...hosts, 'm', 'n']);
      await lan.run('a', page.block('release'));
      await lan.runOnAll(hosts, 'rm -f hold-*; confetctl retry');
      await moreWrites();
      await lan.append(PROXY, page.block('a proxy of etcd'));
      await lan.run(PROXY, page.block('switch each proxy'));
      await moreWrites();
      await lan.run('b', 'touch done');
      await writer;

      const last = await written();
      const all = Array.from({ length: last }, (_, index) => String(index + 1));
      const events = async (host: string, once: string) =>
        (await lines(host, `events-${once}`)).map((line): HookEvent => JSON.parse(line));
      /** A change may be delivered again, and so may a put be whose response was lost. */
      const counted = (some: readonly HookEvent[]) => [
        ...new Set(some.filter(({ key }) => key === '/counter').map(({ value }) => value)),
      ];
      for (const host of hosts) {
        await lan.expectOutput(host, 'tail -n 1 versions', `#${last}\n`);
        expect(new Set((await lines(host, 'versions')).map((version) => version.split(' #')[0]))).toEqual(
          new Set(['a b c d m n']),
        );
        await eventually(async () => expect(counted(await events(host, 'host'))).toEqual(all), PATIENTLY);
        expect((await events(host, 'host')).filter(({ type }) => type === 'delete')).toEqual([]);
      }
      await eventually(async () => {
        const shared = await Promise.all(hosts.map((host) => events(host, 'cluster')));
        expect(new Set(counted(shared.flat()))).toEqual(new Set(all));
      }, PATIENTLY);
      for (const host of hosts) expect(await lines(host, 'gaps')).toEqual([]);

      // The leases work in etcd: one is revoked by its owner, and the abandoned one has expired.
      await lan.run('a', 'kill $(cat m.pid)');
      for (const host of hosts) await lan.expectOutput(host, 'cat /etc/servers.conf', /^a b c d n #/);
      await lan.expectOutput('a', 'confetctl get /ghost', /^$/);
      await eventually(
        async () => expect(await lan.run('a', 'confetctl status')).not.toContain('~'),
        PATIENTLY,
      );
    });

    test('a new host needs no move, and renders the keys of etcd', async () => {
      lan = await Lan.start(...MEMBERS, 'x');
      await startSingleEtcd();
      await lan.configure('a', '');
      await lan.run('a', inBackground(`${page.block('start a host').trim()} --name a`, 'confetd'));
      await lan.expectOutput('a', 'confetctl get /_confetd/hosts/a', 'up_to_date');
      await lan.expectOutput('a', 'confetctl status', /^host a\b/m);
      await lan.follow('a', page, 'try');
      expect(await lan.run('a', 'cat /etc/app.conf')).toBe('8080 \n');
    });

    test('into an etcd that has other keys, the registrations take their copies over', async () => {
      const hosts = ['a', 'b'];
      lan = await Lan.start(...MEMBERS, 'x');
      await startSingleEtcd();
      const etcdctl = 'etcdctl --endpoints 10.0.0.4:2379';
      await lan.run('x', `${etcdctl} put /other 1`);
      await lan.cluster(hosts);
      await Promise.all(hosts.map(deploy));
      await register('a', 'm', '10s');
      await startWith(hosts, 'a b m');

      await lan.follow('a', page, 'freeze');
      await lan.run('a', inBackground(page.block('copy the keys'), 'mirror'));
      await lan.expectOutput('x', `${etcdctl} get --prefix /services/ --print-value-only`, 'a\nb\nm\n');
      await lan.run('a', 'kill $(cat mirror.pid)');
      await switchMembers(hosts);
      await expectBlocked(hosts, ['a', 'b', 'm']);
      for (const label of ['check', 'release']) await lan.follow('a', page, label);
      await lan.expectOutput('x', `${etcdctl} get --prefix /services/ -w json`, /("lease":.*){3}/);
      await lan.run('a', 'confetctl put /counter 1');
      for (const host of hosts) {
        await lan.expectOutput(host, 'cat versions', /^a b m #1\n$/);
        await lan.expectOutput(host, 'cat gaps', 'replaced');
      }
    });
  },
);
