// Vitest reruns this module for each test file, but evaluates its imports only once per process.
import './equal-bytes.js';
