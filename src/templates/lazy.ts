/** Most hosts use only one of the languages, so each engine is loaded on first use. */
export const importGoTemplateEngine = () => import('./engines/gotemplate/engine.ts');
export const importHandlebarsEngine = () => import('./engines/handlebars/engine.ts');
/** Most hosts have no helpers of their own. */
export const importHelpers = () => import('./helpers/helpers.ts');
