/** Most hosts use only one of the languages, so each engine is loaded on first use. */
export const importGoTemplateEngine = () => import('./engines/gotemplate/engine.js');
export const importHandlebarsEngine = () => import('./engines/handlebars/engine.js');
/** Most hosts have no helpers of their own. */
export const importHelpers = () => import('./helpers/helpers.js');
