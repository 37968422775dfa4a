/** The entry point of the child process that `ensurePages` starts. */
import { buildPages } from './build-pages.ts';

await buildPages();
