/** Maps level names to syslog severities (RFC 5424, 6.2.1). Unknown names map to informational. Pure. */
const severities: Readonly<Record<string, number>> = {
  emerg: 0,
  emergency: 0,
  panic: 0,
  alert: 1,
  fatal: 2,
  critical: 2,
  crit: 2,
  error: 3,
  err: 3,
  warn: 4,
  warning: 4,
  notice: 5,
  debug: 7,
  trace: 7,
};

export function syslogSeverity(level: string): number {
  const name = level.toLowerCase();
  return Object.hasOwn(severities, name) ? severities[name]! : 6;
}
