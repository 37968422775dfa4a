/** The entry point of `trimast/testcontainers`. */
import { requireSources } from '../package/require-sources.mjs';

const [{ StartedTrimastContainer, TrimastContainer }] = requireSources(import.meta.url, ['./container.ts']);

export { StartedTrimastContainer, TrimastContainer };
