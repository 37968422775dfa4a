/** The child process of `ensurePages`. */
import { buildPages } from './build-pages.ts';

await buildPages();
