/** Selects a pod's runtime handler from its RuntimeClass. Pure. */
import type { RuntimeClass } from '../../api/generated/types/node-v1.ts';
import type { RuntimeHandler } from '../runtime/runtime.ts';
import { MissingObjectError } from './env.ts';
import type { WantedPod } from './types.ts';

export interface RuntimeHandlers {
  /** Returns the RuntimeClass as received from the masters. */
  find(name: string): RuntimeClass | undefined;
  /** The handlers that the runtime reports; empty if it reports none. */
  readonly handlers: readonly RuntimeHandler[];
}

/**
 * Returns the pod's runtime handler. The default handler has an empty name. The runtime itself checks that the handler
 * exists. @throws Error that says why the pod cannot run here.
 */
export function runtimeHandler({ spec }: WantedPod, { find, handlers }: RuntimeHandlers): RuntimeHandler {
  const { runtimeClassName: name } = spec;
  const runtimeClass = name ? find(name) : undefined;
  if (name && !runtimeClass) throw new MissingObjectError(`runtimeclass.node.k8s.io "${name}" not found`);
  const wanted = runtimeClass?.handler ?? '';
  const known = handlers.find((handler) => handler.name === wanted);
  const handler = known ?? { name: wanted, recursiveReadOnlyMounts: false, userNamespaces: false };
  if (spec.hostUsers === false && !handler.userNamespaces) {
    const whose = wanted === '' ? 'runtime' : `RuntimeClass handler ${JSON.stringify(wanted)}`;
    throw new Error(`can't use \`spec.hostUsers: false\`, ${whose} does not support user namespaces`);
  }
  return handler;
}
