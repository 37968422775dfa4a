/**
 * Reads the Secret that a PersistentVolume refers to. The node authorizer allows this only if a pod on this node needs
 * the Secret.
 */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { NodeApi } from '../session/node-api.ts';

export type Texts = Readonly<Record<string, string>>;

export interface SecretName {
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
}

/** @throws Error when the Secret is missing, or the node may not read it */
export async function readVolumeSecret(api: Pick<NodeApi, 'get'>, { namespace, name }: SecretName): Promise<Texts> {
  try {
    return textsOf(await api.get<Secret>(resources.secrets, { namespace, name: name! }));
  } catch (error) {
    throw new Error(`cannot read the volume's secret "${namespace}/${name}": ${(error as Error).message}`, {
      cause: error,
    });
  }
}

export function textsOf(secret: Secret): Texts {
  const entries = Object.entries(secret.data ?? {});
  return Object.fromEntries(entries.map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]));
}
