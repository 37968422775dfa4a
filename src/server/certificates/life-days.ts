import { certificateDays } from '../../pki/life.ts';
import type { MasterConfig } from '../config.ts';

const minutesOfDay = 1_440;

/** Returns the lifetime, in days, of the certificates that this master signs. */
export function lifeDays({ certificates }: Pick<MasterConfig, 'certificates'>): number {
  const minutes = certificates?.lifeMinutes;
  return minutes === undefined ? certificateDays : minutes / minutesOfDay;
}
