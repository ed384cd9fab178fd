// Loaded before the benchmark.
import { registerHooks } from 'node:module';
import { load, resolve } from './typescript.mjs';

process.setSourceMapsEnabled(true);
registerHooks({ resolve, load });
