/** The entry point of `trimast/client`. */
import { requireSources } from './require-sources.mjs';

const modules = ['./connect.ts', './kinds.ts', '../../api/status.ts'];
const [{ connect }, { kinds }, { ApiError }] = requireSources(import.meta.url, modules);

export { ApiError, connect, kinds };
