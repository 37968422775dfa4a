/** An unreadable or invalid configuration. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}
