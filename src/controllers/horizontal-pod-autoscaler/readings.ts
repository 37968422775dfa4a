/** One pod's metric value, in the form that the plan uses. Amounts are in thousandths (`500m` is 500). */

export interface Sample {
  readonly amount: number;
  /** The end of the sample's window, in milliseconds since 1970. */
  readonly atMs: number;
  readonly windowMs: number;
}

export type Samples = ReadonlyMap<string, Sample>;

/** The result of reading one metric: samples by pod name, a single total, or the reason for a failure. */
export type Reading = { readonly samples: Samples } | { readonly total: number } | { readonly problem: string };
