import { BUILD_TIMEOUT_MS, succeed } from '../../support/builds.js';
import { NIGHTLY } from '../../support/nightly.js';
import { peer } from '../../support/peers.js';

export interface Program {
  readonly path: string;
  readonly version: string;
}

/** The long-term branches, of which nightly runs download Debian's packages. */
const BRANCHES = ['2.6', '3.0', '3.2', '3.4'];

/** The HAProxy that TEST_HAPROXY names. Otherwise the installed one, or in nightly runs one of each branch. */
export async function haproxyPrograms(): Promise<readonly Program[]> {
  const named = process.env.TEST_HAPROXY;
  const paths =
    named === undefined && NIGHTLY ? await Promise.all(BRANCHES.map(download)) : [named ?? peer('haproxy')];
  return Promise.all(paths.filter((path) => path !== undefined).map(describeProgram));
}

async function download(branch: string): Promise<string> {
  return (await succeed('test/support/peers/haproxy.sh', [branch], BUILD_TIMEOUT_MS)).trim();
}

async function describeProgram(path: string): Promise<Program> {
  return { path, version: /version ([\d.]+)/.exec(await succeed(path, ['-v']))?.[1] ?? 'unknown' };
}
