/**
 * Runs a controller only while the custom resources that it needs are served. Their definitions may be created late,
 * deleted and recreated.
 */
import type { GroupVersionResource } from '../../../api/types.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import type { Runnable } from '../../runtime/control-loop.ts';
import type { CustomResources } from '../../shared/custom-resources.ts';

export function whileServed(
  context: ControllerContext,
  custom: Pick<CustomResources, 'list' | 'addHandler'>,
  needed: readonly GroupVersionResource[],
  create: (context: ControllerContext) => Runnable,
): Runnable {
  let end: AbortController | undefined;
  const isServed = (one: GroupVersionResource) =>
    custom.list().some(({ group, version, resource }) => {
      return group === one.group && version === one.version && resource === one.resource;
    });
  const look = () => {
    const areAll = needed.every(isServed);
    if (areAll === (end !== undefined)) return;
    end?.abort();
    end = areAll ? new AbortController() : undefined;
    if (!end) return;
    const signal = AbortSignal.any([context.signal, end.signal]);
    create({ ...context, signal })
      .run()
      .catch((error: unknown) => {
        if (!signal.aborted) context.logger.error({ err: error }, 'controller exited unexpectedly: this is a bug');
      });
  };
  return {
    run: async () => custom.addHandler({ add: look, remove: look }),
  };
}
