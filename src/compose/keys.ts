/**
 * The keys of the Compose specification, by section. An ignored key has no effect in Faultline, where all services share one network,
 * volumes start empty, and nothing is built, published or limited. A refused key would change what a service does.
 */
export const keys: Readonly<Record<Section, { readonly used?: string; readonly ignored?: string; readonly refused?: string }>> = {
  file: { used: 'name include services networks volumes secrets configs', ignored: 'version models' },
  include: { used: 'path project_directory env_file' },
  extends: { used: 'service file' },
  service: {
    used: `image build entrypoint command environment env_file working_dir user stop_signal hostname container_name networks links ports
      expose depends_on healthcheck restart deploy scale profiles volumes tmpfs secrets configs extends init stdin_open tty
      stop_grace_period`,
    ignored: `annotations attach blkio_config cap_add cap_drop cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period
      cpu_rt_runtime cpu_shares cpus cpuset develop group_add isolation label_file labels logging mem_limit mem_reservation
      mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit platform pull_policy pull_refresh_after security_opt shm_size
      storage_opt ulimits`,
    refused: `cgroup credential_spec device_cgroup_rules devices dns dns_opt dns_search domainname external_links extra_hosts gpus
      ipc mac_address models network_mode pid post_start pre_start pre_stop privileged provider read_only runtime sysctls use_api_socket
      userns_mode uts volumes_from`,
  },
  envFile: { used: 'path required', refused: 'format' },
  attachment: {
    used: 'aliases ipv4_address',
    ignored: 'priority gw_priority',
    refused: 'ipv6_address link_local_ips mac_address interface_name driver_opts',
  },
  network: { used: 'name external', ignored: 'driver_opts ipam internal enable_ipv4 enable_ipv6 attachable labels', refused: 'driver' },
  port: { used: 'target protocol', ignored: 'published host_ip mode name app_protocol' },
  dependency: { used: 'condition required', ignored: 'restart' },
  healthcheck: { used: 'test disable interval retries start_period timeout', ignored: 'start_interval' },
  deploy: {
    used: 'replicas restart_policy resources',
    ignored: 'endpoint_mode labels placement rollback_config update_config',
    refused: 'mode',
  },
  restartPolicy: { used: 'condition max_attempts', ignored: 'delay window' },
  resources: { used: 'reservations', ignored: 'limits' },
  reservations: { ignored: 'cpus memory', refused: 'devices generic_resources' },
  mount: { used: 'type source target read_only volume', ignored: 'bind tmpfs consistency', refused: 'image' },
  volumeOptions: { ignored: 'labels', refused: 'nocopy subpath' },
  volume: { used: 'name', ignored: 'external labels', refused: 'driver driver_opts' },
  grant: { used: 'source target mode', ignored: 'uid gid' },
  secret: { used: 'file environment content', ignored: 'name labels', refused: 'external driver driver_opts template_driver' },
};

export type Section =
  | 'file'
  | 'include'
  | 'extends'
  | 'service'
  | 'envFile'
  | 'attachment'
  | 'network'
  | 'port'
  | 'dependency'
  | 'healthcheck'
  | 'deploy'
  | 'restartPolicy'
  | 'resources'
  | 'reservations'
  | 'mount'
  | 'volumeOptions'
  | 'volume'
  | 'grant'
  | 'secret';

/** The values of refused keys that ask for nothing special and are accepted, as KEY=VALUE. */
export const harmlessValues: RegExp =
  /^(?:\w+=(?:false)?|network_mode=(?:bridge|default)|ipc=(?:private|shareable)|cgroup=private|runtime=runc|mode=(?:replicated|global)|driver=(?:local|bridge|overlay))$/;
