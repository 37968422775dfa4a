/** The manifests of an Addon: rendered if it is built in, else read from its Secret. */
import type { Secret } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { gone } from '../controllers/runtime/gone.ts';
import { unpackManifests } from './bundle.ts';
import { resolveOptions } from './options.ts';
import { type Addon, AddonError, type BuiltInAddon, type Manifest, systemNamespace } from './types.ts';

export interface Rendered {
  readonly manifests: readonly Manifest[];
  readonly builtIn?: BuiltInAddon | undefined;
}

/**
 * @throws AddonError if the stored manifests are unusable, an option is invalid, or the built-in add-on is unknown or
 * was applied with a higher revision
 */
export async function render(client: ApiClient, builtIns: readonly BuiltInAddon[], addon: Addon): Promise<Rendered> {
  const { metadata, spec, status } = addon;
  if (spec.manifests) {
    const key = { namespace: systemNamespace, name: spec.manifests.secret };
    return { manifests: unpackManifests(await gone(client.get<Secret>(resources.secrets, key)), spec.manifests) };
  }
  const builtIn = builtIns.find(({ name }) => name === metadata?.name);
  if (!builtIn) throw new AddonError(`the leading master has no built-in add-on "${metadata?.name}"`);
  if (builtIn.revision < (status?.revision ?? 0))
    throw new AddonError('a newer version of Trimast applied it; it stays as it is until the leader is upgraded');
  return { manifests: builtIn.render(resolveOptions(builtIn, spec.options)), builtIn };
}
