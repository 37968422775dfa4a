/** Starts image sharing between nodes, and this node's part of the built-in registry. */

import { CacheClient } from '../../registry/sharing/index.ts';
import { NodeImages } from '../images/image-sharing.ts';
import { masterApis, registryHosts } from '../images/master-apis.ts';
import { type RegistryBlobs, startRegistryBlobs } from '../images/registry-blobs.ts';
import type { Networking } from '../network/networking.ts';
import type { StartContext } from './context.ts';

export interface ImageServices {
  readonly images: NodeImages;
  readonly registry: RegistryBlobs | undefined;
  /** Returns the current addresses of the built-in registry. */
  registries(): ReturnType<typeof registryHosts>;
}

export async function startImages(context: StartContext, networking: Networking): Promise<ImageServices> {
  const { config, paths, certificates, whenStarted, clock, logger } = context;
  const { dataDir } = config;
  const { socket, registriesDir } = context.runtime;
  const masterAddresses = () => masterApis(networking.view.endpointSlices.get('default/kubernetes'));
  const registries = () =>
    registryHosts(config.imageRegistries, networking.view.endpointSlices.get('default/kubernetes'));
  const cacheMasters = () => {
    const known = masterAddresses();
    return known.length > 0 ? known : registries();
  };
  const images = new NodeImages({
    socket,
    hosts:
      registriesDir === undefined
        ? undefined
        : { configured: registriesDir, written: paths.registries, own: registries, caFile: config.tls.caFile },
    cache: new CacheClient({ masters: cacheMasters, certificates }),
    certificates,
    find: async (digest, failed) => (await whenStarted).findContent(digest, failed),
    onContent: (digests) => void whenStarted.then((agent) => agent.reportContent(digests)),
    logger,
  });
  await images.start();
  const registry = await startRegistryBlobs(config.registry ?? {}, dataDir, certificates, clock, logger);
  return { images, registry, registries };
}
