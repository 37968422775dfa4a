/** Options that an earlier release lacked are optional for its callers. */

export type WithOptional<Options, Names extends keyof Options> = Omit<Options, Names> & Partial<Pick<Options, Names>>;

/**
 * Returns `options` with the defaults that it lacks, or `options` itself if it lacks none. Getters stay live, and
 * methods keep their receiver.
 */
export function withDefaults<Options extends object, Defaults extends object>(
  options: Options,
  defaults: Defaults,
): Omit<Options, keyof Defaults> & Defaults {
  const given = options as Record<string, unknown>;
  const missing = Object.entries(defaults).filter(([name]) => given[name] === undefined);
  if (missing.length === 0) return options as Options & Defaults;
  const merged = {};
  for (let level = options; level && level !== Object.prototype; level = Object.getPrototypeOf(level)) {
    for (const name of Object.getOwnPropertyNames(level)) {
      const get = () => (typeof given[name] === 'function' ? given[name].bind(options) : given[name]);
      Object.defineProperty(merged, name, { get, enumerable: true, configurable: true });
    }
  }
  for (const [name, value] of missing) Object.defineProperty(merged, name, { value, enumerable: true });
  return merged as Options & Defaults;
}
