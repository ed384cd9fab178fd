import { EXEC_START, pages, serverTrials, unitFile, write } from '../plain-unit.ts';
import type { Trials } from '../types.ts';

const unit = 'app.service';
const setup = `${unitFile(unit, `Type=notify\n${EXEC_START} /etc/app.json\nExecReload=/bin/kill -HUP $MAINPID`)}
${write('/etc/systemd/system/app.socket', '[Socket]\nListenStream=127.0.0.1:8080\n[Install]\nWantedBy=sockets.target')}
systemctl enable --now app.socket`;
const server = serverTrials(unit, setup, 'applied');
const idle = 'systemctl disable --now app.service';

export default (): Trials => ({
  ...server,
  variant: 'with a socket unit and `compare`',
  settings: { unit, compare: `test "$(curl -sm 2 localhost:8080/a)" = "$(jq -r '."/a"' /etc/app.json)"` },
  trials: [
    ...server.trials,
    {
      kind: 'change',
      name: 'a page, before the first connection',
      before: idle,
      change: { main: pages({ '/a': 'three' }) },
      serves: 'three 404',
      outcome: 'restarted',
    },
    {
      kind: 'rollback',
      name: 'a bad file, before the first connection',
      before: idle,
      change: { main: 'bad\n' },
    },
  ],
});
