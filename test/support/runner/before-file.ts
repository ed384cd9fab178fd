// Vitest reruns this module for each test file, but evaluates its imports only once per process.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import './equal-bytes.ts';
import { reportLeftRunning } from './left-running.ts';

const { testPath = '' } = expect.getState();
// The hook that is registered first runs last, after all cleanups.
afterAll(() => reportLeftRunning(testPath));

// The programs of one file meet neither the state of other files nor the developer's. Some run under other accounts.
const stateHome = mkdtempSync(join(tmpdir(), 'confetd-state-'));
chmodSync(stateHome, 0o1777);
process.env.CONFETD_STATE_HOME = stateHome;
afterAll(() => rmSync(stateHome, { recursive: true, force: true }));
