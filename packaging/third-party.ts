// Describes other people's code in confetd's bundle and executable: its licences, and a software bill of materials (SBOM).
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { RolldownOutput } from 'rolldown';

/** What a package.json, or an entry of a lock file, says about a package. */
interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly dev?: boolean;
}

/** A component of an SBOM, which its `purl` identifies. */
interface Component {
  readonly purl: string;
  readonly [field: string]: unknown;
}

const ROOT = join(import.meta.dirname, '..');
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));
const manifestOf = (directory: string): Manifest => readJson(directory, 'package.json');

/** The directories of the packages of which the result of rolldown's `build` contains code. */
export function bundledPackages({ output }: RolldownOutput): string[] {
  const modules = output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
  return modules.flatMap((id) => /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []);
}

/**
 * The licences of a package, and of the code in its directories `dependencies` and `vendor`, which is compiled into it.
 * licenses/ has those of the packages that are published without theirs.
 */
function licences(directory: string): string[] {
  const nested = ['dependencies', 'vendor']
    .filter((name) => existsSync(join(directory, name)))
    .flatMap((name) =>
      readdirSync(join(directory, name), { recursive: true, encoding: 'utf8' }).map((file) =>
        join(name, file),
      ),
    );
  const found = [...readdirSync(directory), ...nested]
    .filter((file) => /^(?:licen[cs]e|copying|copyright|notice)/i.test(basename(file)))
    .sort((a, b) => (a < b ? -1 : 1));
  if (found.length > 0) return found.map((file) => readFileSync(join(directory, file), 'utf8').trim());
  const { name } = manifestOf(directory);
  const copy = `packaging/licenses/${name}.txt`;
  if (!existsSync(join(ROOT, copy)))
    throw new Error(`${name} ships without a licence file: copy the one in its repository to ${copy}`);
  return [readFileSync(join(ROOT, copy), 'utf8').trim()];
}

/** Each licence of the packages in these directories once, verbatim, after the packages that use it. */
export function notices(directories: readonly string[]): string {
  const users = new Map<string, string[]>();
  for (const directory of new Set(directories.toSorted())) {
    const { name, version } = manifestOf(directory);
    const origin = `${name} ${version} <https://www.npmjs.com/package/${name}>`;
    for (const text of licences(directory)) users.getOrInsert(text, []).push(origin);
  }
  return [...users].map(([text, names]) => `${'-'.repeat(80)}\n${names.join('\n')}\n\n${text}\n\n`).join('');
}

function component({ name, version, license }: Manifest): Component {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type: 'library', name, version, purl, ...(license && { licenses: [{ expression: license }] }) };
}

/**
 * The packages in these directories, as components of an SBOM. Throws unless the lock file in the directory `project`
 * has each of them for production, because `npm audit --omit=dev` and other scanners would skip it.
 */
export function components(directories: readonly string[], project = ROOT): Component[] {
  const locked = Object.entries<Omit<Manifest, 'name'>>(readJson(project, 'package-lock.json').packages);
  return [...new Set(directories)].map((directory) => {
    const { name, version } = manifestOf(directory);
    const entries = locked
      .filter(([path, entry]) => path.endsWith(`node_modules/${name}`) && entry.version === version)
      .map(([, entry]) => entry);
    if (entries.length === 0) throw new Error(`${name} ${version} isn't in package-lock.json: run npm ci`);
    const entry = entries.find(({ dev }) => !dev);
    if (entry === undefined)
      throw new Error(
        `${name} ships with confetd, but is a development dependency: move it, or the package that needs it, to "dependencies" in package.json, and run npm install`,
      );
    return component({ ...entry, name });
  });
}

/** What `process.versions` has besides the libraries that Node.js contains. */
const NOT_LIBRARIES = ['node', 'modules', 'napi', 'cldr', 'tz', 'unicode'];

/** Node.js and its libraries, such as OpenSSL, as components of an SBOM. `versions` is its `process.versions`. */
export function nodeComponents(versions: NodeJS.ProcessVersions): Component[] {
  const generic = (name: string, type: string) => ({
    type,
    name,
    version: versions[name],
    purl: `pkg:generic/${name}@${encodeURIComponent(versions[name] ?? '')}`,
  });
  const libraries = Object.keys(versions).filter((name) => versions[name] && !NOT_LIBRARIES.includes(name));
  return [
    { ...generic('node', 'platform'), cpe: `cpe:2.3:a:nodejs:node.js:${versions.node}:*:*:*:*:*:*:*` },
    ...libraries.map((name) => generic(name, 'library')),
  ];
}

/** An SBOM of confetd in CycloneDX's JSON, with each of these components once. It has no date, so each build has the same. */
export function sbom(parts: readonly Component[]): string {
  const unique = new Map(parts.map((part) => [part.purl, part]));
  const bom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { ...component(manifestOf(ROOT)), type: 'application' } },
    components: [...unique.keys()].sort((a, b) => (a < b ? -1 : 1)).map((purl) => unique.get(purl)),
  };
  return `${JSON.stringify(bom, undefined, 2)}\n`;
}
