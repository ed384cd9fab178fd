import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { directoryWith, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { hasCompiler } from '../../support/faulty-disk.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { NPM_CONFETCTL, NPM_CONFETD } from '../../support/programs.ts';

const [ROOT, NOBODY] = [0, 65_534];
const URL = 'http://127.0.0.1:2379';
const REFUSAL = "--admin-group '*'";

/** Runs a program for which socket(AF_NETLINK, …, NETLINK_SOCK_DIAG) fails, so that it can't name a connection's owner. */
const WITHOUT_SOCK_DIAG = `
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#define UNLESS(field, value, skip) \\
  BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field)), BPF_JUMP(BPF_JMP | BPF_JEQ, value, 0, skip)
int main(int argc, char **argv) {
  struct sock_filter rules[] = {UNLESS(nr, SYS_socket, 5), UNLESS(args[0], 16, 3), UNLESS(args[2], 4, 1),
    BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EPROTONOSUPPORT), BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
  struct sock_fprog filter = {8, rules};
  return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) || execv(argv[1], argv + 1);
}`;

describe.skipIf(!CAN_ISOLATE || !hasCompiler)("on a system that can't name a connection's owner", () => {
  let wrapper: string;
  beforeAll(() => {
    wrapper = join(scratch(), 'without-sock-diag');
    execFileSync('cc', ['-x', 'c', '-o', wrapper, '-'], { input: WITHOUT_SOCK_DIAG });
  });

  async function setUp() {
    const [host, runtime] = [await IsolatedHost.start(), scratch()];
    chmodSync(runtime, 0o755);
    const run = (uid: number, ...command: readonly string[]) =>
      host.run(uid, 'env', `CONFETD_RUNTIME_DIR=${runtime}`, ...command);
    return {
      host,
      run,
      socket: join(runtime, 'confetd-0/ports/127.0.0.1-2379'),
      ctl: (line: string, uid = ROOT) => run(uid, ...NPM_CONFETCTL, ...line.split(' ')),
      curl: async (...args: readonly string[]) =>
        (await run(ROOT, 'curl', '-qs', '--noproxy', '*', ...args)).stdout,
      /** Starts a daemon that renders /a, and returns its directory. */
      start: async (flags = ''): Promise<string> => {
        const directory = directoryWith({ 'templates/a': '{{getv "/a" "none"}}' });
        writeFiles(directory, { 'conf.d/a.toml': `[template]\nsrc = "a"\ndest = "${directory}/a.out"\n` });
        const args = `--data-dir ${directory}/data --confdir ${directory} ${flags}`.trim().split(' ');
        const daemon = host.spawn(ROOT, [wrapper, ...NPM_CONFETD, ...args], {
          CONFETD_RUNTIME_DIR: runtime,
        });
        onTestFinished(async () => {
          await daemon.end('SIGKILL');
        });
        await waitForFile(join(directory, 'a.out'), () => true, { what: () => daemon.output });
        return directory;
      },
    };
  }

  test("local TCP clients are refused, but not peers, and confetd's own programs use a private socket", async () => {
    const { run, socket, ctl, curl, start } = await setUp();
    const early = ctl('put /early 1 --dial-timeout 60s --command-timeout 60s');
    const directory = await start();
    expect(await early).toMatchObject({ code: 0 });
    expect(await curl(`${URL}/v2/keys/a`)).toContain(REFUSAL);
    expect(await curl(`${URL}/health`)).toContain('true');
    expect(await curl('http://127.0.0.1:2380/version')).toContain('no peers');
    for (const line of ['put --wait /a one', 'set /b two', 'status', 'endpoint health --cluster'])
      expect(await ctl(line), line).toMatchObject({ code: 0 });
    const rendered = await run(ROOT, ...NPM_CONFETD, 'render', '--template', join(directory, 'templates/a'));
    expect(rendered.stdout).toBe('one');
    expect((await ctl('get /a', NOBODY)).stderr).toContain(REFUSAL);
    expect(statSync(socket).mode & 0o777).toBe(0o600);
  });

  test("'*' admits local clients, and a store proxy renders through its own socket", async () => {
    const { socket, ctl, curl, start } = await setUp();
    await start('--admin-group *');
    expect(await ctl('put /a one', NOBODY)).toMatchObject({ code: 0 });
    expect(existsSync(socket)).toBe(false);
    const directory = await start('--proxy on --listen-client-urls http://127.0.0.1:3379');
    await waitForFile(join(directory, 'a.out'), (text) => text === 'one');
    expect(await curl('http://127.0.0.1:3379/v2/keys/a')).toContain(REFUSAL);
    expect((await ctl('get /a --endpoints localhost:3379')).stdout).toContain('one');
  });

  test('other hosts are served, but not this one by another address', async () => {
    const [{ host, ctl, curl, start }, other] = [await setUp(), await IsolatedHost.start()];
    await host.sh(`ip link add lan type veth peer name lan netns ${other.pid}
      ip link set lan up; ip address add 10.9.0.1/24 dev lan; ip address add 10.9.0.3/24 dev lan`);
    await other.sh('ip link set lan up; ip address add 10.9.0.2/24 dev lan');
    await start('--listen-client-urls http://[::]:2379 --advertise-client-urls http://10.9.0.1:2379');
    const url = 'http://10.9.0.1:2379/v2/keys/a';
    expect(await ctl('put /a one --endpoints 10.9.0.1:2379')).toMatchObject({ code: 0 });
    await eventually(async () =>
      expect((await other.run(ROOT, 'curl', '-qs', '--noproxy', '*', url)).stdout).toContain('one'),
    );
    expect(await curl('--interface', '10.9.0.3', url)).toContain(REFUSAL);
  });

  test.each([true, false])('a URL with TLS has a socket unless it needs certificates: %s', async (needs) => {
    const { socket, ctl, start } = await setUp();
    const ca = await issue('ca', { ca: true });
    const { crt, key } = await issue('server', { by: ca, hosts: ['127.0.0.1'] });
    const certs = directoryWith({ ca: ca.crt, crt, key });
    const url = 'https://127.0.0.1:2379';
    const trust = needs ? ` --trusted-ca-file ${certs}/ca` : '';
    await start(
      `--listen-client-urls ${url} --advertise-client-urls ${url} --cert-file ${certs}/crt --key-file ${certs}/key${trust}`,
    );
    expect(existsSync(socket)).toBe(!needs);
    const identity = needs ? ` --cert ${certs}/crt --key ${certs}/key` : '';
    expect(await ctl(`put /a one --cacert ${certs}/ca${identity}`)).toMatchObject({ code: 0 });
  });
});
