import { isReason } from '../../api/status.ts';

/** Resolves with undefined if the request fails with NotFound, which is not an error for a controller. */
export async function gone<R>(request: Promise<R>): Promise<R | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  }
}
