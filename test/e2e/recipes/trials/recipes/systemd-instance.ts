import { askHttp } from '../common.ts';
import { EXEC_START, serverTrials, unitFile, write } from '../plain-unit.ts';
import type { Trials } from '../types.ts';

const unit = 'app@blue.service';
const setup =
  unitFile('app@.service', `Type=notify\n${EXEC_START} /etc/app/%i.json\nRestart=on-failure`) +
  write(
    `/etc/systemd/system/${unit}.d/local.conf`,
    '[Service]\nDynamicUser=yes\nEnvironmentFile=/etc/app/%i.env',
  );
const server = serverTrials(unit, setup, 'restarted', '/etc/app/blue.json');

export default (): Trials => ({
  ...server,
  variant: 'Type=notify, an instance with a drop-in, restarted',
  settings: { unit, action: 'restart' },
  files: { ...server.files, env: { dest: '/etc/app/blue.env', content: 'GREETING=\n' } },
  ask: `${server.ask}\n(${askHttp('localhost:8080/greeting')}) | grep hello`,
  trials: [
    ...server.trials,
    {
      kind: 'role',
      name: 'an environment file',
      change: { env: 'GREETING=hello\n' },
      serves: 'two 404 hello',
      outcome: 'restarted',
    },
  ],
});
