// Runs what most starts of confetd run, so that the executable has those functions compiled. Compiling all of them in
// advance would cost a daemon 16 MB, and compiling none would make a one-shot a third slower.
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { NODE_FLAGS } from './node-flags.ts';

const TEMPLATES = {
  'a.tmpl': '{{range gets "/web/*"}}{{base .Key}} {{.Value}}\n{{end}}{{getv "/web/a" "none"}}\n',
  'b.hbs':
    '{{#each (gets "/web/*")}}{{base key}} {{value}}\n{{/each}}{{#each web}}{{@key}}{{else}}{{/each}}{{default "none" web.a}}\n',
};
const COMMANDS = 'check_cmd = "test -s {{.src}}"\nreload_cmd = "true"\n';
/** Only a limit for what hangs: the machine may be busy. */
const TIMEOUT = '5m';
const KILL_AFTER_MS = 15 * 60_000;

/** Runs confetd with `node`, and fills the code caches that sea.json in `directory` names. */
export async function train(node: string, directory: string): Promise<void> {
  const cwd = join(directory, 'training');
  // Two processes never work on one destination.
  for (const confdir of ['daemon', 'onetime'].map((name) => join(cwd, name))) {
    for (const name of ['conf.d', 'templates']) mkdirSync(join(confdir, name), { recursive: true });
    for (const [name, text] of Object.entries(TEMPLATES)) {
      const dest = JSON.stringify(resolve(confdir, `${name}.out`));
      const settings = `src = "${name}"\ndest = ${dest}\nkeys = ["/web"]\nmode = "0644"\n${COMMANDS}`;
      writeFileSync(join(confdir, 'templates', name), text);
      writeFileSync(join(confdir, 'conf.d', `${name}.toml`), `[template]\n${settings}`);
    }
  }
  const program = [
    ...NODE_FLAGS,
    '--require',
    join(import.meta.dirname, 'recorder.ts'),
    join(import.meta.dirname, 'loader.cjs'),
  ];
  const env = {
    PATH: process.env.PATH,
    SEA_CONFIG: join(directory, 'sea.json'),
    CONFETD_STATE_HOME: resolve(cwd, 'state'),
  };
  const ended = new AbortController();
  const options = { cwd, timeout: KILL_AFTER_MS, killSignal: 'SIGKILL', signal: ended.signal } as const;
  /** Rejects with the standard error of the process. */
  const confetd = (line: string, keys: NodeJS.ProcessEnv = {}) =>
    promisify(execFile)(node, [...program, ...line.split(' ')], { ...options, env: { ...env, ...keys } });

  // A socket in the directory, so that the build needs no free port.
  const url = 'unix://client.sock';
  const renderer = `--render-timeout ${TIMEOUT}`;
  const onetime = `--onetime --confdir onetime ${renderer} --timeout ${TIMEOUT}`;
  const ctl = `ctl --endpoints ${url} --dial-timeout ${TIMEOUT} --command-timeout ${TIMEOUT}`;

  // These runs create the files, replace them, and leave them alone. They come before the member, because it overwrites
  // the code that others have saved while it ran.
  for (const WEB_A of ['0', '1', '1']) await confetd(`env ${onetime}`, { WEB_A });
  const member = confetd(
    `--confdir daemon ${renderer} --data-dir data --listen-client-urls ${url} --advertise-client-urls ${url} --listen-peer-urls unix://peer.sock`,
  );
  const useMember = async () => {
    await confetd(`${ctl} put --wait --timeout ${TIMEOUT} /web/a 2`);
    await confetd(`${ctl} put /web/b 3`);
    await confetd(`${ctl} get --prefix /web`);
    writeFileSync(join(cwd, 'keys.yaml'), 'web:\n  a: "4"\n');
    for (const line of ['status', 'why daemon/a.tmpl.out', `apply keys.yaml --wait --timeout ${TIMEOUT}`])
      await confetd(`${ctl} ${line}`);
    await confetd(`${onetime} --backend etcdv3 --node ${url}`);
    member.child.kill();
  };
  // If the member fails, its error is reported, and not that of a command that waits for it.
  await Promise.all([member, useMember()]).finally(() => ended.abort());
}
