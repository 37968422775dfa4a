/** Reads and writes Addon objects for the CLI commands. */
import type { Secret } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { gone } from '../controllers/runtime/gone.ts';
import { customResourceDefinitions } from '../controllers/shared/custom-resources.ts';
import { sleep } from '../lib/async/sleep.ts';
import { packManifests } from './bundle.ts';
import { addonDefinition } from './definition.ts';
import {
  type Addon,
  AddonError,
  type AddonSpec,
  addonApiVersion,
  addonResource,
  type Manifest,
  pruneFinalizer,
  systemNamespace,
} from './types.ts';

const servedPollMs = 100;
const maxServedPolls = 300;
const applyOptions = { fieldManager: 'trimast', force: true };

export async function listAddons(client: ApiClient): Promise<Addon[]> {
  return (await gone(client.list<Addon>(addonResource)))?.items ?? [];
}

export function findAddon(client: ApiClient, name: string): Promise<Addon | undefined> {
  return gone(client.get<Addon>(addonResource, { name }));
}

/**
 * Creates the Addon or replaces its spec.
 *
 * @throws AddonError if the manifests exceed a limit, the add-on is still being removed, or the kind Addon is not
 * served in time
 */
export async function saveAddon(
  client: ApiClient,
  name: string,
  spec: Omit<AddonSpec, 'manifests'>,
  manifests?: readonly Manifest[],
): Promise<Addon> {
  const bundle = manifests && packManifests(name, manifests);
  await ensureKind(client);
  const old = await findAddon(client, name);
  if (old?.metadata?.deletionTimestamp)
    throw new AddonError(
      `the add-on ${name} is still being removed: ${old.status?.message ?? 'try again in a moment'}`,
    );
  const secretKey = (secret: string) => ({ namespace: systemNamespace, name: secret });
  if (bundle) await replaceSecret(client, bundle.secret);
  const value = { ...spec, ...(bundle && { manifests: bundle.reference }) };
  const metadata = { name, finalizers: [pruneFinalizer] };
  const addon = old
    ? await client.patch<Addon>(addonResource, { name }, 'json', [{ op: 'replace', path: '/spec', value }])
    : await client.create<Addon>(addonResource, { apiVersion: addonApiVersion, kind: 'Addon', metadata, spec: value });
  if (bundle) {
    const ownerReferences = [{ apiVersion: addonApiVersion, kind: 'Addon', name, uid: addon.metadata?.uid }];
    await client.patch(resources.secrets, secretKey(bundle.reference.secret), 'merge', {
      metadata: { ownerReferences },
    });
  }
  const replaced = old?.spec.manifests?.secret;
  if (replaced && replaced !== bundle?.reference.secret)
    await gone(client.delete(resources.secrets, secretKey(replaced)));
  return addon;
}

/**
 * Creates the Secret unless it exists with the same data. One with other data may have been tampered with; it is
 * immutable, so it is deleted first.
 */
async function replaceSecret(client: ApiClient, secret: Secret): Promise<void> {
  const key = { namespace: systemNamespace, name: secret.metadata!.name! };
  const found = await gone(client.get<Secret>(resources.secrets, key));
  if (found && JSON.stringify(found.data) === JSON.stringify(secret.data)) return;
  if (found) await gone(client.delete(resources.secrets, key));
  await client.create(resources.secrets, secret);
}

async function ensureKind(client: ApiClient): Promise<void> {
  const key = { name: addonDefinition.metadata!.name! };
  await client.patch(customResourceDefinitions, key, 'apply', addonDefinition, undefined, applyOptions);
  for (let polls = 0; polls < maxServedPolls; polls++, await sleep(servedPollMs)) {
    try {
      return void (await client.list(addonResource, { limit: 1 }));
    } catch (error) {
      if (!isReason(error, 'NotFound')) throw error;
    }
  }
  throw new AddonError('the cluster does not serve the kind Addon yet; check "trimast status" and try again');
}
