// Vitest reruns this module for each test file, but evaluates its imports only once per process.
import { afterAll, expect } from 'vitest';
import './equal-bytes.js';
import { reportLeftRunning } from './left-running.js';

const { testPath = '' } = expect.getState();
// The hook that is registered first runs last, after all cleanups.
afterAll(() => reportLeftRunning(testPath));
