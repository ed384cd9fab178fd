import { haproxyEvidence } from '../haproxy/strategy.js';
import type { Host } from '../host.js';
import type { ServiceSpec } from '../types.js';
import { logEvidence } from './log.js';
import { answerEvidence } from './query.js';
import { socketsEvidence } from './sockets.js';
import type { ProofStrategy } from './strategy.js';
import { workersEvidence } from './workers.js';

/** Creates the evidence for the proof of a service. */
export function createProofStrategy(spec: ServiceSpec, host: Host): ProofStrategy {
  const { proof } = spec;
  switch (proof.type) {
    case 'exit':
      return exitEvidence(spec);
    case 'workers':
      return workersEvidence(proof.title, host);
    case 'sockets':
      return socketsEvidence(host);
    case 'query':
      return answerEvidence(proof, host);
    case 'log':
      return logEvidence(proof, spec, host);
    case 'haproxy':
      return haproxyEvidence(proof.socket, host);
  }
}

/** A reload command that fails ends the attempt before this evidence is asked. */
function exitEvidence({ reload }: ServiceSpec): ProofStrategy {
  if (reload === undefined) return unprovenEvidence('it reads them by itself');
  if (reload !== 'restart' && 'signal' in reload) return unprovenEvidence('a signal has no result');
  const reloaded = reload === 'restart' ? 'it was restarted' : 'the reload command succeeded';
  return {
    captureBaseline: (main) => {
      const reason = main === undefined ? 'it runs' : reloaded;
      return Promise.resolve(() => Promise.resolve({ state: 'active', reason }));
    },
  };
}

function unprovenEvidence(why: string): ProofStrategy {
  return { captureBaseline: () => Promise.reject(new Error(why)) };
}
