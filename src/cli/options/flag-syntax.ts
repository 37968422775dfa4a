/** The option syntax of kubectl (pflag) where it differs from Commander's. */
import { Command, Option } from 'commander';

/** An option whose value is only ever attached: `--wait`, `--wait=false`. It never takes the next argument. */
export class SwitchOption extends Option {
  readonly bareValue: string;

  /** @param bareValue what the option means without a value. */
  constructor(name: string, description: string, values: readonly string[], bareValue: string) {
    super(`${name} [value]`, description);
    this.flags = `${name}[=value]`;
    this.bareValue = bareValue;
    this.choices(values);
  }
}

/** A command that accepts kubectl's option syntax. Its subcommands are of this class too. */
export class KubectlStyleCommand extends Command {
  override createCommand(name?: string): Command {
    return new KubectlStyleCommand(name);
  }

  override parseOptions(args: string[]): ReturnType<Command['parseOptions']> {
    return super.parseOptions(normalizeArguments(args, this.options));
  }
}

/** Rewrites pflag syntax for Commander, which would read `-n=shop` as the namespace `=shop`. Pure. */
function normalizeArguments(args: readonly string[], options: readonly Option[]): string[] {
  const find = (flag: string | undefined) => options.find(({ short, long }) => flag && [short, long].includes(flag));
  const result: string[] = [];
  for (let index = 0; index < args.length; index++) {
    const arg = args[index]!;
    if (arg === '--') return [...result, ...args.slice(index)];
    const option = find(arg);
    // The last of a group of short options may take a value: `-Al=app`.
    const [, switches = '', letter, value] = /^-([a-zA-Z]*)([a-zA-Z])=(.*)$/s.exec(arg) ?? [];
    if (option instanceof SwitchOption) result.push(`${arg}=${option.bareValue}`);
    else if (option?.required) result.push(...args.slice(index, ++index + 1));
    else if (find(`-${letter}`)?.required && [...switches].every((one) => find(`-${one}`)?.isBoolean()))
      result.push(`-${switches}${letter}`, value!);
    else if (arg.endsWith('=true') && find(arg.slice(0, -'=true'.length))?.isBoolean())
      result.push(arg.slice(0, -'=true'.length));
    else result.push(arg);
  }
  return result;
}
