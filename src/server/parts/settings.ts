/** Connects the routes of `trimast config` to the other parts of a master. */
import { X509Certificate } from 'node:crypto';
import type { Exchange } from '../../apiserver/http/exchange.ts';
import { nameChanges } from '../certificates/name-changes.ts';
import { levels } from '../cluster-version/levels.ts';
import { certificateNames } from '../settings/certificate-names.ts';
import { createSettingsRoutes } from '../settings/routes.ts';
import type { SettingsServiceOptions } from '../settings/settings-service.ts';
import type { Certificates } from './certificates.ts';
import type { Members } from './members.ts';

interface Options
  extends Pick<SettingsServiceOptions, 'settings' | 'store' | 'client' | 'logger'>,
    Pick<Members, 'directory' | 'level'> {
  readonly certificates: Certificates;
}

export function settingsRoutes({
  directory,
  level,
  certificates,
  ...options
}: Options): (exchange: Exchange) => Promise<void> {
  return createSettingsRoutes({
    ...options,
    logger: options.logger.child({ part: 'settings' }),
    masters: () => directory.list().toSorted((a, b) => a.name.localeCompare(b.name)),
    isSupported: () => level.current >= levels.clusterSettings,
    pending() {
      const { shared, retired } = certificateNames(options.settings);
      const { missing, surplus } = nameChanges(new X509Certificate(certificates.own.current.cert), shared, retired);
      return [
        ...(missing.length > 0 ? [`its certificate lacks ${missing.join(', ')}`] : []),
        ...(surplus.length > 0 ? [`its certificate still has ${surplus.join(', ')}`] : []),
      ];
    },
  });
}
