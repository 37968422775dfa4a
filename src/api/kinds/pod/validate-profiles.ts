/**
 * Validation of the names of seccomp and AppArmor profiles. Pod Security trusts `Localhost` to mean a profile that an
 * administrator installed, so a name must not be able to select any other profile.
 */
import type { FieldError } from '../../definition.ts';
import type { SecurityContext } from '../../generated/types/core-v1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { requiredOneOf } from '../checks.ts';
import { isOneLine } from './validate-names-in-files.ts';

type Profiles = Pick<SecurityContext, 'seccompProfile' | 'appArmorProfile'>;

/** `field` is the path of a `securityContext`. */
export function validateProfileNames({ seccompProfile, appArmorProfile }: Profiles, field: string): FieldError[] {
  const errors: FieldError[] = [];
  const path = seccompProfile?.localhostProfile;
  if (path?.split('/').includes('..'))
    errors.push(fieldInvalid(`${field}.seccompProfile.localhostProfile`, path, "must not contain '..'"));
  if (appArmorProfile?.type !== 'Localhost') return errors;
  const { localhostProfile: name } = appArmorProfile;
  const here = `${field}.appArmorProfile.localhostProfile`;
  if (!name) errors.push(fieldRequired(here, 'must be set when AppArmor type is Localhost'));
  else if (name !== name.trim() || !isOneLine(name))
    errors.push(fieldInvalid(here, name, 'must not be padded with whitespace or contain control characters'));
  return errors;
}

/**
 * Returns the profile errors that only cause warnings. They are harmless: an absolute seccomp path is resolved within
 * the profile directory, and an unknown AppArmor type gets the runtime's default.
 */
export function toleratedProfileErrors(
  { seccompProfile, appArmorProfile }: Profiles = {},
  field: string,
): FieldError[] {
  const errors: FieldError[] = [];
  const path = seccompProfile?.localhostProfile;
  if (path?.startsWith('/'))
    errors.push(fieldInvalid(`${field}.seccompProfile.localhostProfile`, path, 'must be a relative path'));
  if (!appArmorProfile) return errors;
  const { type, localhostProfile: name } = appArmorProfile;
  const here = `${field}.appArmorProfile`;
  errors.push(...requiredOneOf(`${here}.type`, type, ['Localhost', 'RuntimeDefault', 'Unconfined']));
  if (type !== 'Localhost' && name !== undefined)
    errors.push(fieldInvalid(`${here}.localhostProfile`, name, 'can only be set when AppArmor type is Localhost'));
  return errors;
}
