/**
 * Computes what a request consumes of a device's capacity under its request policies (KEP-5075). Pure, with exact
 * arithmetic.
 */
import type { Quantity as QuantityText } from '../../../api/generated/types/apimachinery.ts';
import type { CapacityRequirements, Device, DeviceCapacity } from '../../../api/generated/types/resource-v1.ts';
import { parseQuantity, type Quantity } from '../../../api/meta/quantity.ts';

/** The consumed amounts by capacity name. */
export type Share = ReadonlyMap<string, Quantity>;

export const quantityOf = (text: QuantityText | undefined): Quantity => parseQuantity(String(text ?? 0));

/** Returns the capacity that the request consumes, or undefined if even the unused device cannot satisfy it. */
export function shareOf({ capacity = {} }: Device, { requests = {} }: CapacityRequirements = {}): Share | undefined {
  if (!Object.keys(requests).every((name) => Object.hasOwn(capacity, name))) return undefined;
  const share = new Map<string, Quantity>();
  for (const [name, one] of Object.entries(capacity)) {
    const amount = Object.hasOwn(requests, name)
      ? roundedUp(quantityOf(requests[name]), one)
      : quantityOf(one.requestPolicy?.default ?? one.value);
    if (!amount || amount.nanos < 0n || amount.nanos > quantityOf(one.value).nanos) return undefined;
    share.set(name, amount);
  }
  return share;
}

/** Returns the least amount that the policy allows and that covers the request, or undefined if there is none. */
function roundedUp(requested: Quantity, { requestPolicy }: DeviceCapacity): Quantity | undefined {
  const { validValues, validRange } = requestPolicy ?? {};
  if (validValues?.length) return validValues.map(quantityOf).find(({ nanos }) => nanos >= requested.nanos);
  if (!validRange) return requested;
  const [min, step] = [quantityOf(validRange.min), quantityOf(validRange.step)];
  if (requested.nanos <= min.nanos) return min;
  const steps = step.nanos > 0n ? (requested.nanos - min.nanos + step.nanos - 1n) / step.nanos : undefined;
  const amount = steps === undefined ? requested : { nanos: min.nanos + steps * step.nanos, format: step.format };
  return validRange.max !== undefined && amount.nanos > quantityOf(validRange.max).nanos ? undefined : amount;
}
