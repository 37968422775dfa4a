import { ApiError } from '../../api/status.ts';

/** Whether a creation was rejected because the namespace is terminating, which is not an error for a controller. */
export function isNamespaceTerminating(error: unknown): boolean {
  return (
    error instanceof ApiError && (error.details?.causes ?? []).some(({ reason }) => reason === 'NamespaceTerminating')
  );
}
