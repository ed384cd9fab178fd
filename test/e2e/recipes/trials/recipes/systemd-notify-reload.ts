import { EXEC_START, serverTrials, unitFile } from '../plain-unit.ts';
import type { Trials } from '../types.ts';

const SERVICE = `Type=notify-reload\n${EXEC_START} /etc/app.json\nRestart=on-failure`;

export default (): Trials => ({
  ...serverTrials('app.service', unitFile('app.service', SERVICE), 'applied'),
  variant: 'Type=notify-reload',
  // systemd has this type since version 253.
  suites: ['trixie'],
});
