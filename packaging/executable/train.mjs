// Runs what most starts of confetd run, so that the executable has those functions compiled. Compiling all of them in
// advance would cost a daemon 16 MB, and compiling none would make a one-shot a third slower.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const TEMPLATES = {
  'a.tmpl': '{{range gets "/web/*"}}{{base .Key}} {{.Value}}\n{{end}}{{getv "/web/a" "none"}}\n',
  'b.hbs': '{{#each (gets "/web/*")}}{{base key}} {{value}}\n{{/each}}{{getv "/web/a" "none"}}\n',
};
const TIMEOUT_MS = 120_000;

/** `node` is the runtime with its flags. Fills the code caches that sea.json in `directory` names. */
export async function train([node, ...flags], directory) {
  const cwd = join(directory, 'training');
  for (const name of ['conf.d', 'templates']) mkdirSync(join(cwd, name), { recursive: true });
  for (const [name, text] of Object.entries(TEMPLATES)) {
    const settings = `src = "${name}"\ndest = "${name}.out"\nkeys = ["/web"]\nmode = "0644"\n`;
    writeFileSync(join(cwd, 'templates', name), text);
    writeFileSync(join(cwd, 'conf.d', `${name}.toml`), `[template]\n${settings}`);
  }
  const program = [
    ...flags,
    '--require',
    join(import.meta.dirname, 'recorder.cjs'),
    join(import.meta.dirname, 'loader.cjs'),
  ];
  const env = { PATH: process.env.PATH, SEA_CONFIG: join(directory, 'sea.json'), WEB_A: '1' };
  const options = { cwd, env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' };
  const confetd = (line) =>
    execFileSync(node, [...program, ...line.split(' ')], { ...options, stdio: 'pipe', encoding: 'utf8' });

  confetd('env --onetime --confdir .');
  // A socket in the directory, so that the build needs no free port.
  const url = 'unix://client.sock';
  const flagsOfMember = `--confdir . --data-dir data --listen-client-urls ${url} --advertise-client-urls ${url} --listen-peer-urls unix://peer.sock`;
  const member = spawn(node, [...program, ...flagsOfMember.split(' ')], { ...options, stdio: 'ignore' });
  const exited = once(member, 'exit');
  try {
    confetd(`ctl --endpoints ${url} --dial-timeout 60s --command-timeout 60s put --wait /web/a 2`);
    confetd(`ctl --endpoints ${url} put /web/b 3`);
    confetd(`ctl --endpoints ${url} get --prefix /web`);
    confetd('env --onetime --confdir .');
    confetd(`--onetime --confdir . --backend etcdv3 --node ${url}`);
  } finally {
    member.kill();
    await exited;
  }
}
