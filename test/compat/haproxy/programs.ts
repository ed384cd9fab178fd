import { BUILD_TIMEOUT_MS, succeed } from '../../support/builds.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { peer } from '../../support/peers.ts';

export interface Program {
  readonly path: string;
  readonly version: string;
}

/** The long-term branches after that of Debian 12. Most changes without a reload need one of them. */
const BRANCHES = NIGHTLY ? ['3.0', '3.2', '3.4'] : ['3.2'];

/** The HAProxy that TEST_HAPROXY names. Otherwise the installed one, and in CI also Debian's packages of newer branches. */
export async function haproxyPrograms(): Promise<readonly Program[]> {
  const named = process.env.TEST_HAPROXY;
  const branches = NIGHTLY || process.env.TEST_REQUIRE_PEERS === '1' ? BRANCHES : [];
  const paths =
    named === undefined ? [peer('haproxy'), ...(await Promise.all(branches.map(download)))] : [named];
  return Promise.all(paths.filter((path) => path !== undefined).map(describeProgram));
}

async function download(branch: string): Promise<string> {
  return (await succeed('test/support/peers/haproxy.sh', [branch], BUILD_TIMEOUT_MS)).trim();
}

async function describeProgram(path: string): Promise<Program> {
  return { path, version: /version ([\d.]+)/.exec(await succeed(path, ['-v']))?.[1] ?? 'unknown' };
}
