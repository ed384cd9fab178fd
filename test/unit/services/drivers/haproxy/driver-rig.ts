import { StartInspector } from '../../../../../src/services/check/inspector.ts';
import type { Analysis, Driver } from '../../../../../src/services/drivers/driver.ts';
import { haproxyDriver } from '../../../../../src/services/drivers/haproxy/driver.ts';
import type { OperatingSystem, ProcessInfo } from '../../../../../src/services/os/operating-system.ts';
import type { ProofStrategy } from '../../../../../src/services/proof/strategy.ts';
import type { StepResult } from '../../../../../src/services/report/steps.ts';
import type { FileChange, ServiceSpec } from '../../../../../src/services/types.ts';
import { webSpec } from '../../fake-web-server.ts';

const forever = new AbortController().signal;

/** The socket that the resource names. */
export const STATS = '/run/haproxy/admin.sock';

export const haproxySpec: ServiceSpec = {
  ...webSpec,
  config: undefined,
  programs: ['haproxy'],
  pidFile: '/run/haproxy.pid',
  reload: { signal: 'SIGUSR2' },
  proof: { type: 'haproxy', socket: STATS },
  reloadTimeoutMs: 30_000,
  proofTimeoutMs: 5_000,
};

/** HAProxy's driver, without the service layer around it. */
export class DriverRig {
  readonly driver: Driver;
  readonly strategy: ProofStrategy;

  constructor(host: OperatingSystem) {
    this.driver = haproxyDriver(STATS, host, new StartInspector(host));
    this.strategy = this.driver.proofStrategy(haproxySpec);
  }

  analyze(files: readonly FileChange[], main: ProcessInfo | undefined): Promise<Analysis> {
    return this.driver.analyze({ spec: haproxySpec, files, main, mayUpdate: true }, forever);
  }

  /** Plans an update and runs it. */
  async update(files: readonly FileChange[], main: ProcessInfo): Promise<StepResult> {
    const { update, reloadCause } = await this.analyze(files, main);
    return update?.run(forever) ?? { ok: false, text: `it takes a reload: ${reloadCause}` };
  }
}
