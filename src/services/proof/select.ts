import type { StartInspector } from '../check/inspector.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import type { ServiceSpec } from '../types.ts';
import { logStrategy } from './log.ts';
import { queryStrategy } from './query.ts';
import { socketsStrategy } from './sockets.ts';
import type { ProofStrategy } from './strategy.ts';
import { workersStrategy } from './workers.ts';

/** Creates the strategy for a service's `proof`: the way to verify that it has loaded its new files. */
export function createProofStrategy(
  spec: ServiceSpec,
  os: OperatingSystem,
  inspector: StartInspector,
): ProofStrategy {
  const { proof } = spec;
  switch (proof.type) {
    case 'exit':
      return exitStrategy(spec);
    case 'workers':
      return workersStrategy(proof.title, os);
    case 'sockets':
      return socketsStrategy(os, proof.orLog && logStrategy(proof.orLog, spec, os));
    case 'query':
      return queryStrategy(proof, os, (main) => inspector.commandContext(spec, main));
    case 'log':
      return logStrategy(proof, spec, os);
    default:
      // Any other proof belongs to a driver, which creates the strategy itself.
      return unverifiableStrategy(`a role can have the proof "${proof.type}" only if its recipe has it too`);
  }
}

/** The exit code is the proof. A reload command that fails ends the attempt before the first poll. */
function exitStrategy({ reload }: ServiceSpec): ProofStrategy {
  if (reload === undefined) return unverifiableStrategy('it reads them by itself');
  if (reload !== 'restart' && 'signal' in reload) return unverifiableStrategy('a signal has no result');
  const reloaded = reload === 'restart' ? 'it was restarted' : 'the reload command succeeded';
  return {
    captureBaseline: (main) => {
      const reason = main === undefined ? 'it runs' : reloaded;
      return Promise.resolve(() => Promise.resolve({ state: 'active', reason }));
    },
  };
}

function unverifiableStrategy(reason: string): ProofStrategy {
  return { captureBaseline: () => Promise.reject(new Error(reason)) };
}
