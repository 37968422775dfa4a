/** How commands that act on several objects report, in kubectl's words. */
import { ApiError } from '../../api/status.ts';
import type { DiscoveredResource } from '../../client/discovery.ts';
import { CliError, describeError } from '../cli-error.ts';

export interface DryRunOption {
  readonly dryRun?: 'none' | 'client' | 'server' | undefined;
}

/** `deployment.apps`. */
export function typeName({ kind, group }: Pick<DiscoveredResource, 'kind' | 'group'>): string {
  return `${kind.toLowerCase()}${group && `.${group}`}`;
}

export function dryRunSuffix({ dryRun }: DryRunOption): string {
  return dryRun === 'client' ? ' (dry run)' : dryRun === 'server' ? ' (server dry run)' : '';
}

/** For the query of a write. */
export function dryRunQuery({ dryRun }: DryRunOption): Record<string, string> {
  return dryRun === 'server' ? { dryRun: 'All' } : {};
}

/** One object's failure does not stop the others, but fails the command at its end. */
export class Failures {
  readonly #errors: unknown[] = [];

  get count(): number {
    return this.#errors.length;
  }

  /** Undefined if it failed. An unreachable or unauthenticated connection is thrown at once. */
  async attempt<T>(action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      if (error instanceof ApiError && (error.cause !== undefined || error.reason === 'Unauthorized')) throw error;
      this.#errors.push(error);
      return undefined;
    }
  }

  throwIfAny(): void {
    if (this.count === 1) throw this.#errors[0];
    if (this.count > 1) throw new CliError([`${this.count} errors:`, ...this.#errors.map(describeError)].join('\n  '));
  }
}
