/** The metrics APIs that autoscalers read, and the fields that they use from the responses. */

export interface MetricsApi {
  /**
   * Returns the metrics of all pods in a namespace, from `metrics.k8s.io`.
   *
   * @throws ApiError
   */
  podMetrics(namespace: string): Promise<readonly PodMetrics[]>;
  /**
   * Gets `/apis/GROUP/VERSION/PATH` from an aggregated API, in the version that the cluster prefers.
   *
   * @throws ApiError
   */
  get(group: string, path: string): Promise<unknown>;
}

export interface PodMetrics {
  readonly metadata?: { readonly name?: string | undefined } | undefined;
  readonly timestamp?: string | undefined;
  /** The duration over which usage was measured, such as `15s`. */
  readonly window?: string | undefined;
  readonly containers?:
    | readonly { readonly name: string; readonly usage?: Readonly<Record<string, string>> | undefined }[]
    | undefined;
}

/** `MetricValueList` of `custom.metrics.k8s.io` and `ExternalMetricValueList` of `external.metrics.k8s.io`. */
export interface MetricValueList {
  readonly items?: readonly MetricValue[] | null | undefined;
}

export interface MetricValue {
  readonly describedObject?: { readonly name?: string | undefined } | undefined;
  readonly timestamp?: string | undefined;
  readonly windowSeconds?: number | null | undefined;
  readonly value?: string | number | undefined;
}
