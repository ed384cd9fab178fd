import { EXEC_START, serverTrials, unitFile } from '../plain-unit.ts';
import type { Trials } from '../types.ts';

const SERVICE = `${EXEC_START} /etc/app.json\nExecReload=/bin/kill -HUP $MAINPID\nRestart=on-failure`;

export default (): Trials => ({
  ...serverTrials('app.service', unitFile('app.service', SERVICE), 'unverified'),
  variant: 'Type=simple, reloaded by a signal',
});
