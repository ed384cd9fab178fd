// Runs the files of the release for arm64 under qemu-user.
import { chmodSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ENTRYPOINT_GUIDE, shownFile } from '../../e2e/how-to/entrypoint-page.ts';
import { Reader } from '../../e2e/how-to/reader.ts';
import { BUILD_TIMEOUT_MS, succeed } from '../../support/builds.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { portable } from './portable.ts';

/** Runs commands in which `confetd` is the emulated program, with the libraries below `root`. Returns their output. */
async function emulate(
  root: string,
  executable: string,
  directory: string,
  commands: string,
): Promise<string> {
  const bin = scratch();
  writeFiles(bin, { confetd: `#!/bin/sh\nexec qemu-aarch64 -L '${root}' '${executable}' "$@"\n` });
  chmodSync(join(bin, 'confetd'), 0o755);
  const script = `PATH=${bin}:$PATH; cd '${directory}'\n${commands}`;
  return succeed('sh', ['-ec', script], BUILD_TIMEOUT_MS);
}

describe('arm64', { timeout: BUILD_TIMEOUT_MS }, () => {
  test('the entrypoint of the guide gives valid JSON from a password with quotes, with the portable executable', async () => {
    const [root, reader] = [await portable('arm64'), await Reader.open(ENTRYPOINT_GUIDE)];
    const executable = join(root, 'usr/local/bin/confetd');
    expect(await emulate(root, executable, reader.directory, reader.block('json'))).toBe(
      shownFile(reader, 'json output'),
    );
  });

  test('a member from the Debian package stores a key, and renders, checks and reloads its file', async () => {
    const name = readdirSync('out/release').find((file) => file.endsWith('_arm64.deb')) ?? '';
    const [deb, directory] = [join('out/release', name), scratch()];
    expect(await succeed('dpkg-deb', ['--field', deb, 'Architecture'])).toBe('arm64\n');
    await succeed('dpkg-deb', ['--extract', deb, directory]);
    writeFiles(directory, {
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "a"\nkeys = ["/a"]
        check_cmd = "test -s {{.src}}"\nreload_cmd = "cp a reloaded"\n`,
      'templates/a.tmpl': '{{getv "/a" "none"}}',
    });
    const output = await emulate(
      '/usr/aarch64-linux-gnu',
      join(directory, 'usr/bin/confetd'),
      directory,
      `confetd --confdir . --render-timeout 5m --data-dir data --listen-peer-urls unix://peer \\
        --listen-client-urls unix://client --advertise-client-urls unix://client >&2 &
      trap 'kill $!; wait' EXIT
      ctl() { confetd ctl --endpoints unix://client --dial-timeout 5m --command-timeout 5m "$@" --timeout 5m >&2; }
      # An emulated renderer can take longer to start than the check of a change may take.
      ctl wait --local
      ctl put --wait /a 1
      cat reloaded`,
    );
    expect(output).toBe('1');
  });
});
