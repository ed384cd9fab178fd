// The packages with native code that the executable is built from. npm installs only those of this machine's architecture.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));

/**
 * Returns the directory of a package that the lock file in the directory `project` pins. Unless that version is
 * installed, it is downloaded and checked against the lock file.
 */
export function platformPackage(project: string, name: string): string {
  const { version, integrity } = readJson(join(project, 'package-lock.json')).packages[
    `node_modules/${name}`
  ];
  const directory = join(project, 'node_modules', name);
  const manifest = join(directory, 'package.json');
  if (existsSync(manifest) && readJson(manifest).version === version) return directory;

  mkdirSync(dirname(directory), { recursive: true });
  const stage = mkdtempSync(`${directory}.download-`);
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: stage, stdio: ['ignore', 'ignore', 'inherit'] });
  try {
    run('npm', 'pack', '--loglevel=error', '--prefer-offline', '--ignore-scripts', `${name}@${version}`);
    const [archive = ''] = readdirSync(stage);
    const digest = createHash('sha512')
      .update(readFileSync(join(stage, archive)))
      .digest('base64');
    if (`sha512-${digest}` !== integrity)
      throw new Error(`${name} ${version} doesn't have the checksum in ${project}/package-lock.json`);
    mkdirSync(join(stage, 'package'));
    run('tar', '-xzf', archive, '--no-same-owner', '--strip-components=1', '-C', 'package');
    rmSync(directory, { recursive: true, force: true });
    renameSync(join(stage, 'package'), directory);
    return directory;
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}
