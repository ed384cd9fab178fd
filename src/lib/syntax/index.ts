/** The syntaxes of configuration files, and the lexers that templates and the drivers of services share. */

export { argumentOf, decode, type Line, tokenize, type Variables } from './haproxy-lexer.ts';
export { type FileSyntax, SYNTAXES, type Syntax } from './names.ts';
export { embeddedLanguage, luaTokens, type NginxToken, nginxToken, nginxWord } from './nginx-lexer.ts';
