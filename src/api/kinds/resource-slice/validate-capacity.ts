/**
 * Validates the request policy of a device's capacity, which limits the amounts that one allocation of a shared device
 * may consume.
 */
import type { FieldError } from '../../definition.ts';
import type { Quantity } from '../../generated/types/apimachinery.ts';
import type { CapacityRequestPolicyRange, DeviceCapacity } from '../../generated/types/resource-v1.ts';
import { fieldDuplicate, fieldForbidden, fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { parseQuantity } from '../../meta/quantity.ts';
import { atMost, each, notNegativeQuantity, positiveQuantity } from '../checks.ts';

const maxValidValues = 10;
const nanosPerMilli = 1_000_000n;

const nanos = (quantity: Quantity) => parseQuantity(String(quantity)).nanos;

export function validateCapacity(capacity: DeviceCapacity, isShared: boolean, field: string): FieldError[] {
  const { value = '0', requestPolicy } = capacity;
  if (!requestPolicy) return [];
  const here = `${field}.requestPolicy`;
  if (!isShared) return [fieldForbidden(here, 'allowMultipleAllocations must be true')];
  const { default: preset, validRange, validValues = [] } = requestPolicy;
  if (validRange && validValues.length > 0) {
    const detail =
      'exactly one policy can be specified, cannot specify "validValues" and "validRange" at the same time';
    return [fieldForbidden(here, detail)];
  }
  if (!validRange && validValues.length === 0) return [];
  if (preset === undefined)
    return [fieldRequired(`${here}.default`, `required when ${validRange ? 'validRange' : 'validValues'} is defined`)];
  return validRange
    ? validateRange(validRange, preset, value, `${here}.validRange`)
    : validateValues(validValues, preset, value, `${here}.validValues`);
}

function validateValues(values: readonly Quantity[], preset: Quantity, total: Quantity, field: string): FieldError[] {
  if (values.length > maxValidValues) return atMost(field, values, maxValidValues);
  const amounts = values.map(nanos);
  const errors = each(field, values, (value, here, index) => {
    const amount = amounts[index]!;
    if (amounts.indexOf(amount) < index) return [fieldDuplicate(here, value)];
    if (index > 0 && amount < amounts[index - 1]!)
      return [fieldInvalid(here, value, 'values must be sorted in ascending order')];
    return amount > nanos(total) ? [fieldInvalid(here, value, `option is larger than capacity value: ${total}`)] : [];
  });
  if (amounts.includes(nanos(preset))) return errors;
  return [...errors, fieldInvalid(field, preset, 'default value is not valid according to the requestPolicy')];
}

function validateRange(range: CapacityRequestPolicyRange, preset: Quantity, total: Quantity, field: string) {
  const { min, max, step } = range;
  if (min === undefined) return [fieldRequired(`${field}.min`, 'required when validRange is defined')];
  const errors = [...notNegativeQuantity(`${field}.min`, min), ...positiveQuantity(`${field}.step`, step)];
  const refuse = (name: string, value: Quantity, detail: string) =>
    errors.push(fieldInvalid(`${field}.${name}`, value, detail));
  if (nanos(min) > nanos(total)) refuse('min', min, `min is larger than capacity value: ${total}`);
  if (nanos(preset) < nanos(min)) refuse('default', preset, `default is less than min: ${min}`);
  if (max !== undefined) {
    if (nanos(min) > nanos(max)) refuse('max', min, `min is larger than max: ${max}`);
    if (nanos(max) > nanos(total)) refuse('max', max, `max is larger than capacity value: ${total}`);
    if (nanos(preset) > nanos(max)) refuse('default', preset, `default is more than max: ${max}`);
  }
  for (const [name, value] of Object.entries({ default: preset, min, max, step })) {
    if (value !== undefined && nanos(value) % nanosPerMilli !== 0n)
      refuse(name, value, 'value cannot be represented as a milli value');
  }
  if (step === undefined || nanos(step) <= 0n) return errors;
  if (nanos(min) + nanos(step) > nanos(total)) refuse('step', step, `one step is larger than capacity value: ${total}`);
  for (const value of [preset, max]) {
    if (value !== undefined && (nanos(value) - nanos(min)) % nanos(step) !== 0n)
      refuse('step', value, `value is not a multiple of a given step (${step}) from (${min})`);
  }
  return errors;
}
