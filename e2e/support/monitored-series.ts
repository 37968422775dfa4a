/**
 * The series that kube-prometheus' rules and dashboards read from masters and nodes, with the labels that they select
 * on. The format is `name label=value`, where `*` matches any non-empty value. Series that appear only after an event
 * (an eviction, a failed webhook, a rejection) are omitted.
 */
export const seriesOfMasters = [
  'aggregator_unavailable_apiservice name=*',
  'apiserver_client_certificate_expiration_seconds_bucket le=*',
  'apiserver_client_certificate_expiration_seconds_count',
  'apiserver_current_inflight_requests request_kind=mutating',
  'apiserver_request_sli_duration_seconds_bucket verb=GET scope=resource le=1',
  'apiserver_request_sli_duration_seconds_bucket verb=LIST scope=cluster le=30',
  'apiserver_request_sli_duration_seconds_bucket verb=LIST scope=namespace le=5',
  'apiserver_request_sli_duration_seconds_bucket verb=POST le=1',
  'apiserver_request_sli_duration_seconds_count verb=GET',
  'apiserver_request_terminations_total',
  'apiserver_request_total verb=LIST resource=pods code=200',
  'apiserver_request_total verb=POST code=201',
  'apiserver_request_total verb=POST code=500',
  'apiserver_request_total verb=GET code=500',
  'apiserver_storage_objects resource=pods',
  'apiserver_storage_size_bytes',
  'etcd_request_duration_seconds_bucket operation=create',
  'kubernetes_build_info git_version=*',
  'process_cpu_seconds_total',
  'process_resident_memory_bytes',
  'process_start_time_seconds',
  'rest_client_request_duration_seconds_bucket verb=GET host=*',
  'rest_client_requests_total code=200 method=GET host=*',
  'scheduler_pod_scheduling_sli_duration_seconds_bucket le=*',
  'scheduler_scheduling_algorithm_duration_seconds_bucket le=*',
  'scheduler_scheduling_attempt_duration_seconds_bucket result=scheduled',
  'workqueue_adds_total name=*',
  'workqueue_depth name=*',
  'workqueue_queue_duration_seconds_bucket name=*',
];

export const seriesOfNodes = {
  '/metrics': [
    'kubelet_certificate_manager_client_expiration_renew_errors',
    'kubelet_certificate_manager_client_ttl_seconds',
    'kubelet_certificate_manager_server_ttl_seconds',
    'kubelet_cgroup_manager_duration_seconds_bucket operation_type=*',
    'kubelet_node_name node=*',
    'kubelet_pleg_relist_duration_seconds_bucket le=*',
    'kubelet_pleg_relist_interval_seconds_bucket le=*',
    'kubelet_pod_start_duration_seconds_bucket le=*',
    'kubelet_pod_worker_duration_seconds_bucket operation_type=*',
    'kubelet_running_containers container_state=running',
    'kubelet_running_pods',
    'kubelet_runtime_operations_duration_seconds_bucket operation_type=*',
    'kubelet_runtime_operations_total operation_type=run_podsandbox',
    'kubelet_server_expiration_renew_errors',
    'kubeproxy_sync_proxy_rules_duration_seconds_bucket le=*',
    'kubernetes_build_info git_version=*',
    'process_cpu_seconds_total',
    'process_resident_memory_bytes',
    'rest_client_requests_total code=200 host=*',
    'volume_manager_total_volumes state=actual_state_of_world plugin_name=*',
  ],
  '/metrics/cadvisor': [
    ...['cpu_cfs_periods_total', 'cpu_cfs_throttled_periods_total', 'cpu_usage_seconds_total'],
    ...['memory_cache', 'memory_rss', 'memory_swap', 'memory_working_set_bytes'],
  ]
    .map((name) => `container_${name} container=* image=* namespace=* pod=*`)
    .concat(
      ['receive', 'transmit'].flatMap((direction) =>
        ['bytes', 'packets', 'packets_dropped'].map(
          (what) => `container_network_${direction}_${what}_total namespace=* pod=* interface=*`,
        ),
      ),
      ['machine_cpu_cores', 'machine_memory_bytes'],
    ),
  '/metrics/probes': ['prober_probe_total probe_type=Readiness result=successful'],
  '/metrics/slis': ['kubernetes_healthcheck name=* type=healthz'],
};

/** Returns the wanted series that are missing from a page in the Prometheus text format. */
export function missingSeries(page: string, wanted: readonly string[]): string[] {
  const lines = page.split('\n');
  return wanted.filter((series) => {
    const [name, ...labels] = series.split(' ');
    const parts = labels.map((label) => {
      const [key, value] = label.split('=');
      return value === '*' ? `${key}="` : `${key}="${value}"`;
    });
    const isOne = (line: string) =>
      (line.startsWith(`${name}{`) || line.startsWith(`${name} `)) &&
      parts.every((part) => line.includes(part) && !line.includes(`${part}"`));
    return !lines.some(isOne);
  });
}
