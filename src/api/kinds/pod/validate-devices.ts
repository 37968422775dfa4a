/**
 * `volumeDevices`. A runtime that is given a directory grants every device node in it, so Pod Security relies on only
 * claims being listed here.
 */
import type { FieldError } from '../../definition.ts';
import type { Container, Volume } from '../../generated/types/core-v1.ts';
import { fieldInvalid, fieldNotFound } from '../../meta/field-error.ts';
import { each, required } from '../checks.ts';

export function isClaimVolume({ persistentVolumeClaim, ephemeral }: Volume): boolean {
  return Boolean(persistentVolumeClaim ?? ephemeral);
}

export function validateDevices(
  { volumeDevices, volumeMounts = [] }: Container,
  volumes: readonly Volume[] | undefined,
  field: string,
): FieldError[] {
  if (!volumeDevices?.length) return [];
  const volumesByName = new Map(volumes?.map((volume) => [volume.name, volume]));
  const mountNames = new Set(volumeMounts.map(({ name }) => name));
  const mountPaths = new Set(volumeMounts.map(({ mountPath }) => mountPath));
  const devicePaths = new Set<string>();
  return each(`${field}.volumeDevices`, volumeDevices, ({ name = '', devicePath = '' }, here) => {
    const errors = [...required(`${here}.name`, name), ...required(`${here}.devicePath`, devicePath)];
    const refuseName = (detail: string) => errors.push(fieldInvalid(`${here}.name`, name, detail));
    const refusePath = (detail: string) => errors.push(fieldInvalid(`${here}.devicePath`, devicePath, detail));
    const volume = volumesByName.get(name);
    if (!volume) errors.push(fieldNotFound(`${here}.name`, name));
    else if (!isClaimVolume(volume))
      refuseName('can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode');
    if (mountNames.has(name)) refuseName('must not already exist in volumeMounts');
    if (devicePaths.has(devicePath)) refusePath('must be unique');
    if (devicePath.split('/').includes('..')) refusePath("can not contain backsteps ('..')");
    if (mountPaths.has(devicePath)) refusePath('must not already exist as a path in volumeMounts');
    devicePaths.add(devicePath);
    return errors;
  });
}

/** One claim at two paths works. */
export function toleratedDeviceErrors({ volumeDevices }: Container, field: string): FieldError[] {
  const seen = new Set<string>();
  return each(`${field}.volumeDevices`, volumeDevices, ({ name }, here) => {
    if (seen.has(name)) return [fieldInvalid(`${here}.name`, name, 'must be unique')];
    seen.add(name);
    return [];
  });
}
