/** The Lease strategy. */
import type { Lease } from '../../generated/types/coordination-v1.ts';
import { fieldInvalid } from '../../meta/field-error.ts';
import { notNegative } from '../checks.ts';
import { typedStrategy } from '../strategy.ts';

export const leaseStrategy = typedStrategy<Lease>({
  prepareForCreate(lease) {
    lease.spec ??= {};
    dropDisabled(lease);
  },
  prepareForUpdate: dropDisabled,
  validate({ spec }) {
    const duration = spec?.leaseDurationSeconds;
    return [
      ...(duration !== undefined && duration <= 0
        ? [fieldInvalid('spec.leaseDurationSeconds', duration, 'must be greater than 0')]
        : []),
      ...notNegative('spec.leaseTransitions', spec?.leaseTransitions),
    ];
  },
});

/** Drops the fields of coordinated leader election, whose feature gate is off by default in Kubernetes. */
function dropDisabled({ spec }: Lease): void {
  delete spec?.strategy;
  delete spec?.preferredHolder;
}
