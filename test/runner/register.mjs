// Loaded first in each process that runs tests or the benchmark.
import { register } from 'node:module';

process.setSourceMapsEnabled(true);
register('./typescript.mjs', import.meta.url);
