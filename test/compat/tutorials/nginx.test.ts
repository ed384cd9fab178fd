import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scratch } from '../../support/daemon.ts';
import { canEnterMachine, onNewMachine, scriptFor } from '../../support/new-machine.ts';
import { peer } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';

const fixture = (name: string): string => readFileSync(`test/support/fixtures/gotemplate/${name}`, 'utf8');
const nginx = peer('nginx');

/** The tutorial's commands, in order. Files that it shows with cat are copied into place. */
const TUTORIAL = `
nohup $SERVER --name etcd_test --data-dir /tmp/etcd_test >>/var/log/etcd_test.log 2>&1 &
until ETCDCTL_API=3 etcdctl endpoint health >/dev/null 2>&1; do sleep 0.05; done

ETCDCTL_API=3 etcdctl put foo bar
ETCDCTL_API=3 etcdctl put "/docker/node/n01" "192.168.100.111"
ETCDCTL_API=3 etcdctl put "/docker/node/n02" "192.168.100.112"
ETCDCTL_API=3 etcdctl put "/docker/node/n03" "192.168.100.113"
ETCDCTL_API=3 etcdctl put "/docker/service/s01" "1005"
ETCDCTL_API=3 etcdctl put "/docker/service/s02" "1007"

mkdir -p /etc/confd/{conf.d,templates}
cp /mnt/nginx.tmpl /etc/confd/templates/nginx.tmpl
cp /mnt/nginx.toml /etc/confd/conf.d/nginx.toml

confetd -onetime -backend etcdv3 -node http://127.0.0.1:2379 >/dev/null 2>&1 && cat /tmp/myapp.conf >/mnt/printed
stat -c '%u %a' /tmp/myapp.conf >/mnt/owner
`;

/**
 * The tutorial's template lacks a semicolon, so nginx rejects the file. These commands add a check_cmd, which detects
 * that, and then fix the template.
 */
const CHECKED = `
cat > /tmp/check.conf <<'END'
pid /tmp/nginx.pid;
error_log /tmp/nginx.log;
events {}
http { access_log off; include STAGED; }
END
check='check_cmd = "c=$(mktemp) && sed s:STAGED:{{.src}}: /tmp/check.conf > $c && $NGINX_PROGRAM -t -c $c"'
echo "$check" >> /etc/confd/conf.d/nginx.toml
sed -i 's|/tmp/myapp.conf|/tmp/checked.conf|' /etc/confd/conf.d/nginx.toml
confetd -onetime -backend etcdv3 -node http://127.0.0.1:2379 >/dev/null 2>/mnt/refused && exit 1
test ! -e /tmp/checked.conf
sed -i 's|{{$port}}{{end}}|{{$port}};{{end}}|' /etc/confd/templates/nginx.tmpl
confetd -onetime -backend etcdv3 -node http://127.0.0.1:2379 >/dev/null 2>&1
cp /tmp/checked.conf /mnt/checked
`;

interface TutorialResult {
  readonly printed: Buffer;
  /** The file's numeric owner and its mode. */
  readonly owner: string;
  readonly directory: string;
}

async function runTutorial(script: string, toml: string): Promise<TutorialResult> {
  const directory = scratch();
  const files = {
    'nginx.toml': toml,
    'nginx.tmpl': fixture('tutorial-nginx.tmpl'),
    'bin/confetd': scriptFor(CONFETD),
  };
  const result = await onNewMachine(directory, `set -eu\nchmod +x /mnt/bin/confetd\n${script}`, files, {
    timeoutMs: 60_000,
    env: { PATH: `${dirname(peer('etcdctl') ?? '')}:${process.env.PATH}` },
  });
  expect(result, result.stderr).toMatchObject({ code: 0 });
  const readOutput = (name: string): Buffer => readFileSync(join(directory, name));
  return { printed: readOutput('printed'), owner: readOutput('owner').toString().trim(), directory };
}

/** Commands that prepare a host without the user nginx, and a host with it. */
const WITHOUT_NGINX = "sed -i '/^nginx:/d' /etc/passwd\n";
const WITH_NGINX = `${WITHOUT_NGINX}echo 'nginx:x:4242:4242::/nonexistent:/usr/sbin/nologin' >> /etc/passwd\n`;
const toml = fixture('tutorial-nginx.toml');

describe.skipIf(!canEnterMachine() || peer('etcdctl') === undefined)('the tutorial on a new machine', () => {
  const servers = peer('etcd') === undefined ? ['confetd'] : ['etcd', 'confetd'];

  describe.each(servers)('with %s as the store', (server) => {
    const start = `SERVER=${server}\n`;

    test('renders the expected 881 bytes with the default directory and ports, and sets the owner', async () => {
      const { printed, owner } = await runTutorial(start + WITH_NGINX + TUTORIAL, toml);
      expect(printed).toHaveLength(881);
      expect(printed.toString()).toBe(fixture('tutorial-nginx.conf'));
      expect(owner).toBe('4242 644');
    });

    test('the file belongs to root on a host without the user nginx', async () => {
      const { printed, owner } = await runTutorial(start + WITHOUT_NGINX + TUTORIAL, toml);
      expect(printed.toString()).toBe(fixture('tutorial-nginx.conf'));
      expect(owner).toBe('0 644');
    });

    test('the file belongs to root if the resource names no owner', async () => {
      const { printed, owner } = await runTutorial(
        start + WITH_NGINX + TUTORIAL,
        toml.replace('owner = "nginx"\n', ''),
      );
      expect(printed.toString()).toBe(fixture('tutorial-nginx.conf'));
      expect(owner).toBe('0 644');
    });

    test.skipIf(nginx === undefined)(
      'a check_cmd blocks the file until the missing semicolon is added',
      async () => {
        const script = `${start}export NGINX_PROGRAM=${nginx}\n${WITHOUT_NGINX}${TUTORIAL}${CHECKED}`;
        const { directory } = await runTutorial(script, toml);
        const checkLog = readFileSync(join(directory, 'refused'), 'utf8');
        expect(checkLog).toMatch(/ERROR Config check failed: checked\.conf:\d+: unexpected "}"/);
        expect(checkLog).toContain('unexpected "}"');
        const semicolons = fixture('tutorial-nginx.conf').replace(/^( {4}server [\d.:]+)$/gm, '$1;');
        expect(readFileSync(join(directory, 'checked'), 'utf8')).toBe(semicolons);
      },
    );
  });
});
