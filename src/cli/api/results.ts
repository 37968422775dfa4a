/** Output and error handling for commands that act on several objects, in kubectl's wording. */
import { ApiError } from '../../api/status.ts';
import type { DiscoveredResource } from '../../client/discovery.ts';
import { CliError, describeError } from '../cli-error.ts';

export interface DryRunOption {
  readonly dryRun?: 'none' | 'client' | 'server' | undefined;
}

/** Returns the type name as kubectl prints it, such as `deployment.apps`. */
export function typeName({ kind, group }: Pick<DiscoveredResource, 'kind' | 'group'>): string {
  return `${kind.toLowerCase()}${group && `.${group}`}`;
}

export function dryRunSuffix({ dryRun }: DryRunOption): string {
  return dryRun === 'client' ? ' (dry run)' : dryRun === 'server' ? ' (server dry run)' : '';
}

/** Returns the dry-run query parameters for a write. */
export function dryRunQuery({ dryRun }: DryRunOption): Record<string, string> {
  return dryRun === 'server' ? { dryRun: 'All' } : {};
}

/** Collects errors, so that one object's failure does not stop the others but still fails the command. */
export class Failures {
  readonly #errors: unknown[] = [];

  get count(): number {
    return this.#errors.length;
  }

  /**
   * Returns the action's result, or records its error and returns undefined. Connection and authentication errors are
   * thrown at once.
   */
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
