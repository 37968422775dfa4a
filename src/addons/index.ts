/** The leader's controllers for add-ons. They idle until the cluster serves their kinds. */
import { createKindRegistry, type OptionalKinds } from '../api/registry.ts';
import type { ControllerContext } from '../controllers/runtime/context.ts';
import { CustomResources } from '../controllers/shared/custom-resources.ts';
import { whileServed } from '../controllers/volumes/snapshots/while-served.ts';
import { builtInAddons } from './built-in/index.ts';
import { ClusterObjects } from './cluster-objects.ts';
import { AddonController } from './controller.ts';
import { addonResource, type BuiltInAddon } from './types.ts';

export interface AddonsOptions {
  readonly optionalKinds?: OptionalKinds | undefined;
  readonly builtIns?: readonly BuiltInAddon[] | undefined;
}

/** They run until the context's signal aborts. */
export async function startAddons(context: ControllerContext, options: AddonsOptions = {}): Promise<void> {
  const custom = new CustomResources(context);
  const create = (served: ControllerContext) => {
    const builtInKinds = createKindRegistry(options.optionalKinds).definitions.filter(
      ({ stored, verbs }) => !stored && ['list', 'watch', 'delete'].every((verb) => verbs.includes(verb)),
    );
    const cluster = new ClusterObjects(context.client, builtInKinds, () => custom.list());
    return new AddonController(served, cluster, options.builtIns ?? builtInAddons);
  };
  await whileServed(context, custom, [addonResource], create).run();
}
