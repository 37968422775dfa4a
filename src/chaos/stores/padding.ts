/**
 * One write in ten is padded beyond the size of a packet, because small writes alone would not notice an MTU black
 * hole.
 */
const padding = 'x'.repeat(2_000);

/** Returns the padding for one value in ten, chosen by the serial number at the end of the value. */
export function paddingFor(value: string): string {
  return value.endsWith('0') ? padding : '';
}
