/** @deprecated A released import path. Use src/node-agent/volumes/sources/host-path.ts. */
import type { HostPathVolumeSource } from '../../api/generated/types/core-v1.ts';
import { prepareHostPath as prepare } from './sources/host-path.ts';

export function prepareHostPath(source: HostPathVolumeSource): Promise<string> {
  return prepare(source, (path) => path);
}
