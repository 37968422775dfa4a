/** Checks the options of a built-in add-on and fills in its defaults. */
import { AddonError, type BuiltInAddon, type OptionValues } from './types.ts';

const maxQuotedLength = 100;

/** @throws AddonError for an unknown, missing or malformed option */
export function resolveOptions(addon: BuiltInAddon, given: OptionValues = {}): OptionValues {
  const names = Object.keys(addon.options);
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new AddonError(
      `the add-on ${addon.name} has no option "${unknown}"; its options are: ${names.join(', ') || 'none'}`,
    );
  return Object.fromEntries(
    Object.entries(addon.options).map(([name, option]) => {
      const value = given[name] || option.default || '';
      if (value === '' && option.required)
        throw new AddonError(`${addon.name} needs --set ${name}=VALUE: ${option.description}`);
      if (value !== '' && option.pattern && !option.pattern.test(value)) {
        const expected = option.expected ?? `a value that matches ${option.pattern}`;
        throw new AddonError(`option ${name}: expected ${expected}${describeGiven(value)}`);
      }
      return [name, value];
    }),
  );
}

/** Quotes only a short line without a private key, because `--set-file` may have read a secret by mistake. */
function describeGiven(value: string): string {
  const mayBeSecret = value.length > maxQuotedLength || /\p{Cc}|PRIVATE KEY/u.test(value.trim());
  return mayBeSecret ? '; the value is not shown, because it may be secret' : `, got ${JSON.stringify(value)}`;
}
