/** Builds an admission request from the context of an API request. */
import type { RequestContext } from '../types.ts';
import type { AdmissionRequest } from './types.ts';

type Told = 'user' | 'signal' | 'warn' | 'annotate' | 'elsewhere' | 'charge';

export function admissionRequest(context: RequestContext, rest: Omit<AdmissionRequest, Told>): AdmissionRequest {
  const { user, signal, warn, annotate, elsewhere } = context;
  return { ...rest, user, signal, warn, annotate, elsewhere };
}
