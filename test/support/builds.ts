// What takes long to build, and is shared by test files and runs: Debian systems, the executable, the package
// and the previous release.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { run } from './child.ts';
import { peersDirectory } from './peers.ts';
import { EXECUTABLE } from './programs.ts';

export const BUILD_TIMEOUT_MS = 900_000;
export const COMMAND_TIMEOUT_MS = 120_000;

export async function succeed(program: string, args: readonly string[], timeoutMs?: number): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: timeoutMs ?? COMMAND_TIMEOUT_MS });
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: exit ${code}\n${stdout}${stderr}`);
  return stdout;
}

/** Creates `directory` unless it exists, with a script that fills the directory "$1". Safe with parallel test workers. */
export async function cached(directory: string, script: string): Promise<string> {
  if (existsSync(directory)) return directory;
  mkdirSync(dirname(directory), { recursive: true });
  const create = `[ ! -e "$0" ] || exit 0; rm -rf "$1"; mkdir -m 755 "$1"; ${script}; mv "$1" "$0"`;
  // debootstrap mounts /proc. The mount namespace keeps that from outliving an interrupted run.
  const isolated = process.getuid?.() === 0 ? ['unshare', '--mount'] : [];
  const command = [...isolated, 'sh', '-ec', create, directory, `${directory}.new`];
  await succeed('flock', [`${dirname(directory)}/lock`, ...command], BUILD_TIMEOUT_MS);
  return directory;
}

export function digest(parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest('hex').slice(0, 12);
}

/** Debian's smallest system with these packages, separated by commas. It is shared, so don't write to it. */
export function debianTree(suite: string, packages: string): Promise<string> {
  // With an empty machine ID, each host generates its own.
  const script = `debootstrap --variant=minbase --include=${packages} ${suite} "$1"; : >"$1/etc/machine-id"`;
  return cached(join(peersDirectory(), 'hosts', `${suite}-${digest([script])}`), script);
}

export async function checkedOut(paths: string): Promise<string[]> {
  const listed = await succeed('git', ['ls-files', '-co', '--exclude-standard', ...paths.split(' ')]);
  return listed.split('\n').filter((path) => existsSync(path));
}

export const digestOfFiles = (paths: readonly string[]) =>
  digest(paths.flatMap((path) => [path, readFileSync(path)]));

/** The commit of the newest release, from which an upgrade has to work. */
const RELEASED_COMMIT = '6345e9fafeae209b9d214c385b6b479f6e6b91e7';

/** Returns a built checkout of the newest release: the one that TEST_RELEASED names, or else one from git's history. */
export async function releasedBuild(): Promise<string> {
  return process.env.TEST_RELEASED ? resolve(process.env.TEST_RELEASED) : await buildOf(RELEASED_COMMIT);
}

/** Returns a built checkout of a commit in git's history. */
export async function buildOf(commit: string): Promise<string> {
  const script = [
    `git archive -o "$1/source.tar" ${commit} || { echo 'a shallow clone needs git fetch --unshallow' >&2; exit 1; }`,
    'cd "$1"; tar -xf source.tar; rm source.tar',
    'NODE_EXTRA_CA_CERTS=$TEST_CA_CERTS npm ci --include=dev --no-audit --no-fund',
    'npm run --silent build',
  ];
  return await cached(join(peersDirectory(), 'releases', commit), script.join('; '));
}

/** Each build takes 150 MB, so those of earlier runs are removed. */
const REMOVE_OLD = 'find "$(dirname "$0")" -mindepth 1 -maxdepth 1 -type d -mmin +30 -exec rm -r {} +';

/** Returns the executable that TEST_EXECUTABLE names, or else one of this checkout and its dist/. A link `confetctl` is beside it. */
export async function testedExecutable(): Promise<string> {
  if (EXECUTABLE) return EXECUTABLE;
  const sources = await checkedOut(
    'conf.d docs/generator packaging src/assets templates package.json package-lock.json',
  );
  const built = ['dist/main', 'dist/ui'].flatMap((path) => readdirSync(path).map((name) => join(path, name)));
  const directory = await cached(
    resolve('out/test-executable', digestOfFiles([...sources, ...built])),
    `${REMOVE_OLD}; npm run --silent executable -- --quick "$1/confetd"; ln -s confetd "$1/confetctl"`,
  );
  return join(directory, 'confetd');
}

/** Returns the Debian package of {@link testedExecutable}. */
export async function debianPackage(): Promise<string> {
  const executable = await testedExecutable();
  const version = [
    executable,
    `${statSync(executable).mtimeMs}`,
    digestOfFiles(await checkedOut('packaging')),
  ];
  const directory = await cached(
    resolve('out/test-deb', digest(version)),
    `${REMOVE_OLD}; packaging/deb --quick '${executable}' "$1"`,
  );
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.deb')) ?? '');
}
