import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Daemon, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

const DIRECTORY = scratch();
const LIST = `sh ${DIRECTORY}/list.sh`;

/** Covers each way in which confetd starts a program. None may inherit confetd's files and sockets. */
let daemon: Daemon;
beforeAll(async () => {
  const { pid } = spawnSync('true');
  writeFiles(DIRECTORY, {
    // The listing is renamed into place when it is complete.
    'list.sh': `cd ${DIRECTORY} && ls -l /proc/self/fd > "$1.new" && mv "$1.new" "$1"\n`,
    'start.sh': `${LIST} start_cmd; echo $$ > ${DIRECTORY}/pid; exec sleep 300\n`,
    // This process has exited, so confetd runs start_cmd.
    pid: `${pid}\n`,
    'services/sleeper.toml': `programs = ["sleep"]
reload_cmd = "true"
start_cmd = "sh ${DIRECTORY}/start.sh"
proof = { exit = true }
[settings]
pid_file = "${DIRECTORY}/pid"
`,
    'templates/a.hbs': '{{getv "/app/value" "none"}}\n',
    'conf.d/commands.toml': `[template]
src = "a.hbs"
dest = "${DIRECTORY}/commands.out"
keys = ["/app"]
check_cmd = "${LIST} check_cmd"
reload_cmd = "${LIST} reload_cmd"
`,
    'conf.d/service.toml': `[template]
src = "a.hbs"
dest = "${DIRECTORY}/service.out"
keys = ["/app"]
service = "sleeper"
`,
    'conf.d/hook.toml': `[[hook]]\nkeys = ["/app"]\ncommand = "${LIST} hook"\n`,
  });
  daemon = await Daemon.start({ cwd: DIRECTORY, args: ['--confdir', DIRECTORY] });
  // Beside a supervised command, the PID file would count as left over, and the service wouldn't be started.
  const supervisor = await Daemon.start({
    args: ['--confdir', scratch(), '--', 'sh', '-c', `${LIST} supervised; exec sleep 300`],
  });
  await waitForFile(join(DIRECTORY, 'supervised'), (text) => text !== '', {
    what: () => supervisor.process.output,
  });
  await supervisor.stop();
  // Hooks run for changes after the start.
  for (let n = 0; n < 1_000 && !existsSync(join(DIRECTORY, 'hook')); n++)
    await daemon.confetctl('put', '/app/value', String(n));
});
afterAll(async () => {
  await daemon?.stop();
  const pid = Number(readFileSync(join(DIRECTORY, 'pid'), 'utf8'));
  spawnSync('kill', [String(pid)]);
});

/** The descriptors in the output of `ls -l /proc/self/fd`, without the standard streams and the directory that ls reads. */
function otherDescriptors(listing: string): string[] {
  const open = [...listing.matchAll(/ (\d+) -> (.*)/g)].map(([, number, file]) => `${number} ${file}`);
  return open.filter((entry) => !/^[012] |^\d+ \/proc\/\d+\/fd$/.test(entry));
}

test.each(['check_cmd', 'reload_cmd', 'start_cmd', 'hook', 'supervised'])(
  '%s inherits only its standard streams',
  async (name) => {
    const text = await waitForFile(join(DIRECTORY, name), (listing) => listing !== '', {
      what: () => daemon.process.output,
    });
    expect(text).toMatch(/ 2 -> /);
    // Whatever has started the tests may have left descriptors open, which every process then inherits.
    const ofAnyChild = spawnSync('ls', ['-l', '/proc/self/fd'], { encoding: 'utf8' }).stdout;
    expect(otherDescriptors(text)).toEqual(otherDescriptors(ofAnyChild));
  },
);
