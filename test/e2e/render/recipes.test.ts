import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { checkFailed } from '../../support/reasons.ts';

const RECIPE = `check_cmd = "grep -q '^good' {{src}}"
proof = { exit = true }
programs = ["app"]
[settings]
config = "app.out"
`;

test("a host's own recipe takes effect at once, and its last valid version survives a restart", async () => {
  const directory = scratch();
  const out = join(directory, 'app.out');
  writeFiles(directory, {
    'templates/app.tmpl': '{{getv "/app"}}\n',
    'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${out}"\n`,
  });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  await daemon.confetctl('put', '--wait', '/app', 'bad 1');
  expect(readFileSync(out, 'utf8')).toBe('bad 1\n');

  writeFiles(directory, {
    'services/app.toml': RECIPE,
    'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${out}"\nservice = "app"\n`,
  });
  let number = 2;
  await eventually(async () => {
    const { stderr } = await daemon.confetctl('put', '--wait', '--check=false', '/app', `bad ${number++}`);
    expect(stderr).toContain(checkFailed());
  });
  const kept = readFileSync(out, 'utf8');

  writeFiles(directory, { 'services/app.toml': `${RECIPE}cofnig = 1\n` });
  const error = `${directory}/services/app.toml:6:10: cofnig is 1: expected text in quotes`;
  await eventually(async () => {
    expect((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).toContain(error);
  });
  await daemon.stop();
  await daemon.restart();
  const result = await daemon.confetctl('put', '--wait', '--check=false', '/app', 'bad');
  expect(result.stderr).toContain(checkFailed());
  expect(result.stderr).toContain(error);
  expect(readFileSync(out, 'utf8')).toBe(kept);
  await daemon.confetctl('put', '--wait', '/app', 'good');
  expect(readFileSync(out, 'utf8')).toBe('good\n');
  await daemon.stop();

  const validated = await runConfetd(['validate', '--confdir', directory], { cwd: directory });
  expect(validated.code).toBe(1);
  expect(validated.stdout).toContain(`${directory}/services/app.toml:6:10: error: cofnig is 1`);
  expect(existsSync(out)).toBe(true);
});
