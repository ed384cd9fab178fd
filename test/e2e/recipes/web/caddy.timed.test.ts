import { claimPort } from '../../../support/daemon.js';
import { queryHttp } from '../query.js';
import { describeRecipe } from '../recipe-suite.js';

describeRecipe({
  recipe: 'caddy',
  program: 'caddy',
  prepare: async ({ directory, file, program }) => {
    const admin = `127.0.0.1:${await claimPort()}`;
    return {
      settings: { config: file, pid_file: `${directory}/caddy.pid`, admin },
      start: [
        program,
        'run',
        '--adapter',
        'caddyfile',
        '--config',
        file,
        '--pidfile',
        `${directory}/caddy.pid`,
      ],
      config: ({ serial, port, include }) => `
{
  admin ${admin}
  auto_https off
}
http://127.0.0.1:${port} {
  ${include === undefined ? '' : `import ${include}`}
  respond ${serial}
}
`,
      query: queryHttp,
    };
  },
});
