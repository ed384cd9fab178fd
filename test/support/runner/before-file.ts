// Vitest runs this module again for each file, but what it imports only once per process.
import './equal-bytes.js';
