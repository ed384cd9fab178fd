// Compares this Node.js with the oldest one that package.json allows.
const required = require('../package.json').engines.node.replace('>=', '');
const [major, minor] = required.split('.').map(Number);
const [ownMajor, ownMinor] = process.versions.node.split('.').map(Number);

exports.required = required;
exports.isSupported = ownMajor > major || (ownMajor === major && ownMinor >= minor);
