/**
 * Maps level names to OpenTelemetry severity numbers (logs data model, "Displaying Severity"). Unknown names map to 0.
 * Pure.
 */
const numbers: Readonly<Record<string, number>> = {
  trace: 1,
  debug: 5,
  info: 9,
  information: 9,
  notice: 10,
  warn: 13,
  warning: 13,
  error: 17,
  err: 17,
  critical: 18,
  crit: 18,
  alert: 19,
  fatal: 21,
  panic: 21,
  emerg: 21,
  emergency: 21,
};

export function severityOf(level: string): number {
  const name = level.toLowerCase();
  return Object.hasOwn(numbers, name) ? numbers[name]! : 0;
}
