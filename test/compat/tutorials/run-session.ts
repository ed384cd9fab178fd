import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratch } from '../../support/daemon.ts';
import { onNewMachine, scriptFor } from '../../support/new-machine.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';
import type { Command, Session } from './transcript.ts';

/** The preamble of the script that runs the commands. */
const DRIVER = `set -m
cd /tmp
# On a terminal, curl shows no progress.
export CURL_HOME=/mnt
for address in 172.20.101.218 172.20.101.219 172.20.101.220 192.168.1.1; do ip addr add $address/32 dev lo; done

# Processor time used by a process group.
used() { for pid in $(pgrep -g "$1"); do cut -d' ' -f14,15 "/proc/$pid/stat" 2>/dev/null; done | awk '{ sum += $1 + $2 } END { print sum }'; }

# Waits until a process group is idle or has exited.
settled() {
  local before=none now still=0
  while kill -0 -- "-$1" 2>/dev/null && [ $still -lt 4 ]; do
    now=$(used "$1")
    [ "$now" = "$before" ] && still=$((still + 1)) || still=0
    before=$now
    sleep 0.1
  done
}

# The HTTP status of /health, with or without TLS; 200 if the server requires a client certificate.
health() {
  local code
  code=$(curl -m 2 -o /dev/null -w '%{http_code}' "http://$1/health" 2>/dev/null)
  if [ "$code" = 000 ]; then
    code=$(curl -m 2 -k -o /dev/null -w '%{http_code}' "https://$1/health" 2>/dev/null)
    [ $? = 56 ] && code=200
  fi
  echo "$code"
}

# Waits until every server that was started responds, and knows the names of all members.
serving() {
  local address ready busy
  for _ in {1..400}; do
    ready=0 busy=
    # A server on localhost has two addresses, but counts once.
    for address in $(ss -Hltn | awk '$4 !~ /::1]/ { print $4 }'); do
      case $(health "$address") in
        200) ready=$((ready + 1)) ;;
        000 | 503) busy=1 ;;
      esac
      curl -m 2 "http://$address/v2/members" 2>/dev/null | grep -q '"name":""' && busy=1
    done
    [ -z "$busy" ] && [ $ready -ge "$(jobs -r | wc -l)" ] && return
    sleep 0.1
  done
}

# Gives a long-running command time to print what is expected, then interrupts it.
finish() {
  local pid=$1 output=$2 lines=$3
  for _ in {1..200}; do
    kill -0 "$pid" 2>/dev/null && [ "$(grep -c '' "$output")" -lt "$lines" ] || break
    sleep 0.1
  done
  kill -INT -- "-$pid" 2>/dev/null
  wait "$pid" 2>/dev/null
}
`;

/** Long enough for the longest session, which waits for keys to expire, on a busy machine. */
const TIMEOUT_MS = 110_000;

/** Stock etcdctl logs each error before it prints it. */
const ETCDCTL_LOG_LINE = /^\{"level":"warn".*"caller":"clientv3.*\n/gm;

/** Runs a session's commands on a new machine. Returns the output of each command. */
export async function runSession(
  { before, items }: Session,
  etcdctl: string | undefined,
): Promise<ReadonlyMap<Command, string>> {
  const parts = [before, ...items.map(({ commands }) => commands)];
  const commands = parts.flat();
  const numbers = new Map(commands.map((command, at) => [command, at]));
  const fixture = (name: string): string => readFileSync(`test/support/fixtures/gotemplate/${name}`, 'utf8');
  const programs = ['etcd', 'confd', 'confetd'].map((name) => [`bin/${name}`, scriptFor(CONFETD)]);
  const files = {
    ...Object.fromEntries(programs),
    '.curlrc': 'silent\nshow-error\n',
    'bin/etcdctl': etcdctl === undefined ? scriptFor(CONFETCTL) : `#!/bin/sh\nexec ${etcdctl} "$@"\n`,
    ...Object.fromEntries(commands.map(({ text }, at) => [`typed/${at}.sh`, `${text}\n`])),
    ...Object.fromEntries(
      ['toml', 'tmpl', 'conf'].map((type) => [
        `tmp/tutorial-nginx.${type}`,
        fixture(`tutorial-nginx.${type}`),
      ]),
    ),
  };
  const script = `${DRIVER}chmod +x /mnt/bin/*\n${parts.map((part) => buildScript(part, numbers)).join('')}`;
  const directory = scratch();
  const output = (at: number): string => join(directory, `typed/${at}.out`);
  try {
    await onNewMachine(directory, script, files, { timeoutMs: TIMEOUT_MS });
  } catch (error) {
    const last = commands.findLastIndex((_, at) => existsSync(output(at)));
    const lastOutput = last < 0 ? '' : readFileSync(output(last), 'utf8');
    throw new Error(`line ${commands[last]?.line}: ${commands[last]?.text}: doesn't exit:\n${lastOutput}`, {
      cause: error,
    });
  }
  return new Map(
    commands.map((command, at) => [
      command,
      readFileSync(output(at), 'utf8').replace(ETCDCTL_LOG_LINE, '').trimEnd(),
    ]),
  );
}

function buildScript(part: readonly Command[], numbers: ReadonlyMap<Command, number>): string {
  let script = '';
  let finish = '';
  let isStarting = false;
  for (const command of part) {
    const { text, shown, keepsRunning } = command;
    const number = numbers.get(command);
    const output = `/mnt/typed/${number}.out`;
    const source = `source /mnt/typed/${number}.sh >${output} 2>&1`;
    if (text.endsWith('&')) isStarting = true;
    else if (isStarting) {
      script += 'serving\n';
      isStarting = false;
    }
    if (keepsRunning || shown.endsWith('^C')) {
      const lines = shown.replace(/\n?\^C$/, '').split('\n').length;
      script += `${source} &\npid${number}=$!\nsettled $pid${number}\n`;
      finish += `finish $pid${number} ${output} ${lines}\n`;
    } else script += `${source}\n`;
  }
  return `${script}${isStarting ? 'serving\n' : ''}${finish}`;
}
