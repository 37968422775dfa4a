/** The JSON configuration file of `trimast lb --config F`. Relative paths are relative to the file. */

export interface LoadBalancerConfig {
  /** host:port to listen on. */
  readonly listen: string;
  /** The initial masters, each with the host:port of its API listener. The others are discovered from them. */
  readonly backends: readonly { readonly name: string; readonly address: string }[];
  /** For the health check of `/readyz`: the CA, and a client certificate. */
  readonly tls: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
  /**
   * The file that stores the discovered masters across restarts. `trimast lb` defaults to a file beside its
   * configuration.
   */
  readonly mastersFile?: string;
  /** The interval between health checks. Default 200. */
  readonly checkIntervalMs?: number;
  /** A master that does not respond for this long gets no new connections while others are available. Default 500. */
  readonly checkTimeoutMs?: number;
  /**
   * A master that is silent or unready for this long loses its connections if another master is ready. Default 5,000.
   */
  readonly unresponsiveMs?: number;
}
