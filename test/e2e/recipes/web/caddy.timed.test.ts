import { claimPort } from '../../../support/daemon.ts';
import { queryHttp } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';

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
