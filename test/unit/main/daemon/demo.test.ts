import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { demoHint } from '../../../../src/main/daemon/demo.ts';
import { defaultDirectory } from '../../../../src/render/confdir/default-directory.ts';

const argv = ['node', '/src/confetd/bin/confetd.cjs'];
const cwd = '/src/confetd';
const put = 'put --wait /services/web/a 127.0.0.1:8001\n';

test('the hint is a command that can be pasted unchanged', () => {
  const usual = 'http://localhost:2379';
  expect(demoHint(usual, { argv, cwd, env: { npm_command: 'run-script' } })).toContain(
    `npx confetctl ${put}`,
  );
  expect(demoHint(usual, { argv, cwd, env: { SUDO_UID: '1000' }, uid: 0 })).toContain('  sudo node bin/');
  expect(demoHint(usual, { argv, cwd, env: {} })).toContain(`node bin/confetctl.cjs ${put}`);
  const installed = { argv: ['node', '/usr/bin/confetd'], cwd, env: {} };
  expect(demoHint(usual, installed)).toContain(`  confetctl ${put}`);
  expect(demoHint('http://127.0.0.1:12379', installed)).toContain(
    `  confetctl --endpoints 127.0.0.1:12379 ${put}`,
  );
  expect(demoHint('https://localhost:2379', installed)).toContain(
    `  confetctl --endpoints https://localhost:2379 --insecure-skip-tls-verify ${put}`,
  );
});

test('--demo renders the samples of this package, unless --confdir says otherwise', () => {
  expect(readConfig(['--demo'], {})?.flags.confdir).toBe(process.cwd());
  expect(readConfig(['--demo', '--confdir', '/etc/x'], {})?.flags.confdir).toBe('/etc/x');
  expect(readConfig([], {})?.flags.confdir).toBe(defaultDirectory().directory);
});
