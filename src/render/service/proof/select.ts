import { haproxyEvidence } from '../haproxy/evidence.js';
import type { Host } from '../host.js';
import type { ServiceSpec } from '../types.js';
import { answerEvidence } from './answer.js';
import type { Evidence } from './evidence.js';
import { logEvidence } from './log.js';
import { socketsEvidence } from './sockets.js';
import { workersEvidence } from './workers.js';

/** Creates the evidence for the proof of a service. */
export function evidenceFor(spec: ServiceSpec, host: Host): Evidence {
  const { proof } = spec;
  switch (proof.type) {
    case 'exit':
      return exitEvidence(spec);
    case 'workers':
      return workersEvidence(proof.title, host);
    case 'sockets':
      return socketsEvidence(host);
    case 'answer':
      return answerEvidence(proof, host);
    case 'log':
      return logEvidence(proof, spec, host);
    case 'haproxy':
      return haproxyEvidence(proof.socket, host);
  }
}

/** A reload command that fails ends the attempt before this evidence is asked. */
function exitEvidence({ reload }: ServiceSpec): Evidence {
  if (reload === undefined) return unprovenEvidence('it reads them by itself');
  if (reload !== 'restart' && 'signal' in reload) return unprovenEvidence('a signal has no result');
  const reloaded = reload === 'restart' ? 'it was restarted' : 'the reload command succeeded';
  return {
    mark: (main) => {
      const reason = main === undefined ? 'it runs' : reloaded;
      return Promise.resolve(() => Promise.resolve({ state: 'taken', reason }));
    },
  };
}

function unprovenEvidence(why: string): Evidence {
  return { mark: () => Promise.reject(new Error(why)) };
}
