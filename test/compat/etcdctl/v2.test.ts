import { readFileSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { etcdctlWithApi2 } from '../../support/peers.ts';
import { CONFETCTL, fileOf } from '../../support/programs.ts';

interface CommandResult {
  readonly out: string;
  readonly err: string;
  readonly code: number | null | 'still running';
}

/** A step of a recording: a command line, a pause, or the end of an earlier command that ran in the background. */
interface Step {
  readonly c?: string;
  /** Name under which the command runs in the background until it is joined. */
  readonly bg?: string;
  readonly join?: string;
  /** Seconds. */
  readonly sleep?: number;
  readonly want?: CommandResult;
}

interface Group {
  readonly group: string;
  readonly steps: readonly Step[];
}

/** The other groups run only nightly, because each command starts a process. */
const QUICK_GROUPS = ['v2-basic', 'v2-cas', 'v2-exec-watch'];

/** The output of etcdctl 3.4.23 against etcd 3.4.23. IDs, ports and indexes are masked, and listings are sorted. */
const GROUPS = readFileSync(join(import.meta.dirname, '../../support/fixtures/etcdctl/api-2.jsonl'), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line): Group => JSON.parse(line))
  .filter(({ group }) => NIGHTLY || QUICK_GROUPS.includes(group));

/** Commands in which etcdctl ignores some arguments, with the output of confetctl, which honours them. */
const CORRECTED_OUTPUT: Readonly<Record<string, string>> = {
  // etcdctl ignores flags after the directory if another flag precedes it.
  'etcdctl ls -p / --recursive': '/foo/\n/foo/bar\n/message1\n',
  // etcdctl takes the last word for the key if no flag precedes the first one, so it never runs the command.
  "etcdctl exec-watch mykey -- sh -c 'echo changed'": 'changed\n',
};

/** confetctl's help is in its own words. */
const OWN_HELP: Readonly<Record<string, string>> = {
  'etcdctl member': `Usage: confetctl [flags] member <command> [args…]

Commands:
  member list    shows the members, their URLs and which one leads
  member add     announces a member to the cluster, before it is started
  member remove  takes a member out of the cluster for good
  member update  changes the peer URLs of a member
`,
};

/** What confetctl prints where etcdctl has printed `want`. */
function expectedOfConfetctl(line: string, want: CommandResult): CommandResult {
  const out = CORRECTED_OUTPUT[line] ?? OWN_HELP[line] ?? want.out;
  // confetctl also says why a cluster is unavailable, on standard error.
  const isUnavailable = line === 'etcdctl cluster-health' && want.code !== 0;
  return {
    ...want,
    out,
    err: isUnavailable ? expect.stringContaining('the cluster has no majority') : want.err,
  };
}

describe.each([
  { client: 'confetctl', program: fileOf(CONFETCTL) },
  { client: 'etcdctl', program: etcdctlWithApi2() },
])('$client, called as etcdctl with ETCDCTL_API=2', ({ client, program }) => {
  test.skipIf(program === undefined).each(GROUPS)('$group', async ({ steps }) => {
    const directory = scratch();
    symlinkSync(program ?? '', join(directory, 'etcdctl'));
    const daemon = await Daemon.start({ args: ['--no-render'] });
    // A new etcd is at index 3, because it writes its own name and version, and a new confetd at 1.
    for (const value of ['1', '2']) {
      await fetch(`${daemon.url}/v2/keys/_hidden`, { method: 'PUT', body: new URLSearchParams({ value }) });
    }
    const env = {
      PATH: `${directory}${delimiter}${process.env.PATH}`,
      ETCDCTL_API: '2',
      ETCDCTL_ENDPOINT: daemon.url,
    };
    const background = new Map<string, { readonly line: string; readonly child: Child }>();
    for (const { c: line = '', bg, join: joined, sleep = 0, want } of steps) {
      await pause(sleep * 1_000);
      if (bg !== undefined) {
        // With --after-index, the watch also sees changes that are made while it starts.
        const watch = line.replace(/watch/, `watch --after-index ${await currentIndex(daemon)}`);
        background.set(bg, {
          line,
          child: new Child('sh', ['-c', `exec ${watch}`], { cwd: directory, env }),
        });
      }
      if (want === undefined) continue;
      const command = background.get(joined ?? '') ?? {
        line,
        child: new Child('sh', ['-c', line], { cwd: directory, env, input: '' }),
      };
      const expected = client === 'confetctl' ? expectedOfConfetctl(command.line, want) : want;
      expect({ line: command.line, ...(await waitForResult(command, daemon, expected)) }).toEqual({
        line: command.line,
        ...expected,
      });
    }
  });
});

/** Waits until a command exits, or until it has printed its output if it is expected to keep running. */
async function waitForResult(
  { line, child }: { readonly line: string; readonly child: Child },
  daemon: Daemon,
  want: CommandResult,
): Promise<CommandResult> {
  const printed = () => ({ out: mask(child.stdout, daemon, line), err: mask(child.stderr, daemon, line) });
  if (want.code !== 'still running') {
    const { code } = await child.exited;
    return { ...printed(), code };
  }
  await child.until(() => printed().out === want.out, want.out);
  // Leave time for unexpected output or an unexpected exit.
  await pause(200);
  const code = child.running ? want.code : (await child.exited).code;
  await child.end('SIGKILL');
  return { ...printed(), code };
}

/** Replaces what differs from run to run, as it was done when the recording was made. */
function mask(text: string, { clientPort, peerPort }: Daemon, line: string): string {
  const listsMembers = /member (add|list)|cluster-health/.test(line);
  const masked = (listsMembers ? text.replace(/\b[0-9a-f]{10,16}\b/g, 'ID') : text)
    .replaceAll(String(clientPort), 'CLIENT')
    .replaceAll(String(peerPort), 'PEER')
    .replace(/(ETCD_INITIAL_CLUSTER=")(.*)"/, (_all, name, urls) => `${name}${urls.split(',').sort()}"`)
    .replace(/\[\d+\]$/gm, '[N]');
  if (!listsMembers && !/\bls\b/.test(line)) return masked;
  return (masked.match(/.*\n/g) ?? []).sort().join('');
}

async function currentIndex(daemon: Daemon): Promise<string | null> {
  return (await fetch(`${daemon.url}/v2/keys/`)).headers.get('x-etcd-index');
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
