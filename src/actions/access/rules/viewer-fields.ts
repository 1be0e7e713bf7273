/*
 * The fields of responses that viewers get. Any other field is taken out, and a test fails until it is listed here.
 *
 * A row begins with the name of a shape, or of an operation whose response has no name. `-field` is kept
 * from viewers, and has to be optional. If a field can have a password, such as a command, a variable or a program's
 * output, either keep it from viewers, or let the operation's rule put `***` in its place.
 */
const table = `
getInternalRoot: certificate
watchChanges: nowMs kinds problem
watchChanges.problem: code message hint
readContainerCounters: counters
readContainerCounters.counters: timeMs cpu memory processes processesMax disks links
readContainerCounters.counters.cpu: totalNs userNs kernelNs periods throttledPeriods throttledNs machineNs
  count
readContainerCounters.counters.disks: major minor readBytes writtenBytes
readContainerCounters.counters.links: received sent
readContainerCounters.counters.links.received: bytes packets errors dropped
readContainerCounters.counters.links.sent: bytes packets errors dropped
readContainerCounters.counters.memory: usedBytes limitBytes details
waitForContainer: exitCode
readContainerUsage: cpuMs memoryBytes memoryLimitBytes network disk processes
readContainerUsage.disk: readBytes writtenBytes
readContainerUsage.network: receivedBytes sentBytes
watchContainer: kind exitCode
listImagePolicies: policies exceptions
listRoutes: routes problems
listRoutes.problems: node code message hint
inspectFilePlacing: isSupported
findNewerImages: service image isNewer problem
readOverride: -text
inspectRevision: project
describeServices: services networks
describeServices.networks: id version createdMs updatedMs name labels isInternal isAttachable subnet gateway
inspectAccess: permission user
inspectAccess.user: name role projects
getCa: certificate isRotating nextNode
inspectCode: files profiles included trialMs options origin rollbackRevision
inspectCode.origin: remotes roots dir
inspectSwarm: id version createdMs updatedMs settings certificate isRotating
createUiLink: url networkUrl expiresMs
AccessEntry: timeMs node client method host path protocol status sizeBytes durationMs end projectName serviceName
  containerName
AppOptions: dir port buildCommand startCommand migrateCommand volumes databases
CacheUsage: id kind title sizeBytes createdMs usedMs isShared
CertificateStatus: source state expiresMs renewsMs problem
CertificateStatus.problem: message hint
BackupFrequency: everyMs intervalMs
ClusterStatus: applications problems nodes silences waits serverErrors protection mounts
ClusterStatus.applications: name running desired ready urls isInMaintenance isUnknown trialEndsMs
ClusterStatus.mounts: name kind services nodes
ClusterStatus.nodes: id hostname usage
ClusterStatus.waits: projectName text
ClusterTuning: addressPools snapshotEntries trailingEntries labels caGeneration
ClusterTuning.addressPools: cidr prefixLength
ClusterVolume: name projectName labels node isInUse isKept keptUntilMs sizeBytes lastBackupMs isRestored
  formerBackupMs standby
ClusterVolume.standby: node timeMs
ContainerOutputEvent: kind line exitCode startedMs finishedMs startMs position
ContainerOutputEvent.position: inode offset
ContainerSummary: id name image imageId command projectName serviceName slot createdMs startedMs finishedMs state
  exitCode health ports networks mounts labels error size details imageOrigin
ContainerSummary.details: networkMode networks mounts annotations
ContainerSummary.details.mounts: Type Name Source Destination Driver Mode RW Propagation
ContainerSummary.details.networks: NetworkID Aliases DNSNames IPAMConfig DesiredMacAddress Links DriverOpts
  GwPriority IPAddress IPPrefixLen Gateway GlobalIPv6Address GlobalIPv6PrefixLen IPv6Gateway MacAddress
ContainerSummary.details.networks.IPAMConfig: IPv4Address IPv6Address
ContainerSummary.error: code message hint fact
ContainerSummary.imageOrigin: createdMs sizeBytes os architecture
ContainerSummary.ports: hostIp hostPort containerPort protocol
ContainerSummary.size: writtenBytes imageBytes
ContainerUsage: id sizeBytes
DataSummary: id version name projectName labels createdMs updatedMs isInUse -dataBase64
DiskUsage: images containers volumes buildCache cachedCopies ownDirs
DiskUsage.buildCache: totalCount activeCount sizeBytes reclaimableBytes items
DiskUsage.cachedCopies: totalCount activeCount sizeBytes reclaimableBytes
DiskUsage.containers: totalCount activeCount sizeBytes reclaimableBytes items
DiskUsage.images: totalCount activeCount sizeBytes reclaimableBytes items
DiskUsage.ownDirs: totalCount activeCount sizeBytes reclaimableBytes
DiskUsage.volumes: totalCount activeCount sizeBytes reclaimableBytes items
Event: timeMs type action id projectName serviceName attributes nodeId
FileChange: kind path
Finding: id aliases severity package version type fixedIn path url allowedUntilMs
GitPreview: project branch urls createdMs isRemoving lastRun
GitRun: number trigger state ending commit subject author user ref tip tag follows upload releaseId createdMs
  startedMs endedMs hasFailedTrial -message permits variables
GitRun.upload: id tree of
GitSource: project url branch tags pollMs trialMs hasWebhook files profiles testService buildCpus buildMemoryBytes
  buildConstraints previews previewDomain options publicKey problem reportsStatus statusUrl statusProblem pausedMs
  lastRun
History: startMs untilMs stepMs nowMs series incidents isPartial missing
History.missing: node reason isPartial
Image: isCopy id tags repoDigests createdMs sizeBytes os architecture config
Image.config: user env entrypoint cmd workingDir labels exposedPorts volumes stopSignal healthcheck
Image.config.healthcheck: test intervalMs timeoutMs startPeriodMs startIntervalMs retries
ImageChecks: id isVerified scan
ImageChecks.scan: packageCount databaseBuiltMs counts
ImagePolicy: pattern signers scan
ImagePolicy.scan: failOn isOnlyFixed
ImageUsage: id sharedBytes uniqueBytes containerCount
Incident: kind timeMs revision result subject restores restoredFrom node containerName exitCode isOfMemory endMs
  problem serviceName method host path status durationMs
InspectedContainer: Id Created Name Image RestartCount ExecIDs SizeRw SizeRootFs -Request Path Args Platform Driver
  LogPath HostsPath HostnamePath ResolvConfPath GraphDriver State Config HostConfig Mounts NetworkSettings
InspectedContainer.Config: Image Labels Hostname Domainname User Tty OpenStdin Env Entrypoint Cmd WorkingDir
  StopSignal StopTimeout ExposedPorts Volumes Healthcheck
InspectedContainer.Config.Healthcheck: Test Interval Timeout StartPeriod StartInterval Retries
InspectedContainer.GraphDriver: Name Data
InspectedContainer.GraphDriver.Data: LowerDir UpperDir WorkDir MergedDir
InspectedContainer.HostConfig: Binds Mounts Tmpfs NetworkMode PortBindings PublishAllPorts RestartPolicy AutoRemove
  LogConfig Runtime Init Privileged ReadonlyRootfs CapAdd CapDrop SecurityOpt GroupAdd Sysctls Ulimits Devices
  VolumesFrom DeviceCgroupRules DeviceRequests Annotations Dns DnsOptions DnsSearch ExtraHosts IpcMode PidMode
  UTSMode UsernsMode CgroupnsMode Memory MemoryReservation MemorySwap OomKillDisable OomScoreAdj NanoCpus CpuShares
  CpuPeriod CpuQuota CpusetCpus CpusetMems PidsLimit ShmSize
InspectedContainer.HostConfig.DeviceRequests: Driver Count DeviceIDs Capabilities Options
InspectedContainer.HostConfig.Devices: PathOnHost PathInContainer CgroupPermissions
InspectedContainer.HostConfig.LogConfig: Type Config
InspectedContainer.HostConfig.PortBindings: HostIp HostPort
InspectedContainer.HostConfig.RestartPolicy: Name MaximumRetryCount
InspectedContainer.HostConfig.Ulimits: Name Soft Hard
InspectedContainer.Mounts: Type Name Source Destination Driver Mode RW Propagation
InspectedContainer.NetworkSettings: Ports SandboxKey IPAddress IPPrefixLen Gateway GlobalIPv6Address
  GlobalIPv6PrefixLen IPv6Gateway MacAddress Networks
InspectedContainer.NetworkSettings.Networks: NetworkID Aliases DNSNames IPAMConfig DesiredMacAddress Links
  DriverOpts GwPriority IPAddress IPPrefixLen Gateway GlobalIPv6Address GlobalIPv6PrefixLen IPv6Gateway MacAddress
InspectedContainer.NetworkSettings.Networks.IPAMConfig: IPv4Address IPv6Address
InspectedContainer.NetworkSettings.Ports: HostIp HostPort
InspectedContainer.State: Status Running Paused Restarting OOMKilled Dead Pid ExitCode Error StartedAt FinishedAt
  Health
InspectedContainer.State.Health: Status FailingStreak Log
InspectedContainer.State.Health.Log: Start End ExitCode Output
InspectedImage: Id RepoTags RepoDigests Parent Comment Created Author Config Architecture Variant Os Size RootFS
InspectedImage.Config: User ExposedPorts Env Entrypoint Cmd Volumes WorkingDir Labels StopSignal ArgsEscaped
  Healthcheck -OnBuild Shell
InspectedImage.Config.Healthcheck: Test Interval Timeout StartPeriod StartInterval Retries
InspectedImage.RootFS: Type Layers
InspectedNetwork: Name Id Created Scope Driver EnableIPv4 EnableIPv6 Internal Attachable Labels IPAM Containers
  Peers Options
InspectedNetwork.Containers: Name MacAddress IPv4Address IPv6Address Node
InspectedNetwork.IPAM: Driver Config
InspectedNetwork.IPAM.Config: Subnet Gateway IsGatewayImplied IPRange AuxiliaryAddresses
InspectedNetwork.Peers: Name IP State Subnets
InspectedService: summary spec previousSpec names
InspectedVolume: Name Driver Mountpoint Labels Options CreatedAt Scope Standby
InspectedVolume.Standby: Node CopiedAt Age AgeSeconds PauseMs Failover Failure
Job: projectName name schedule state isManual nextMs runs
LogLine: stream timeMs time text isPartial isUnfinished
Network: id name projectName driver isInternal hasIpv6 subnet gateway labels createdMs spansNodes isInUse
NetworkOverlap: networkName projectName subnet isOfFile meets
NodeInfo: Name NodeID ServerVersion OSType OperatingSystem OSVersion KernelVersion Architecture NCPU MemTotal
  Runtime Monitor CgroupVersion MissingControllers Rootless Driver DataRoot Containers ContainersRunning
  ContainersPaused ContainersStopped Images Projects Network HttpProxy HttpsProxy NoProxy MemoryUsage DaemonPid
NodeInfo.Network: stateHash repairs repaired isGuarding silentNodes narrowPaths portProblems
NodeInfo.Network.narrowPaths: hostname mtu
NodeInfo.Network.portProblems: hostPort protocol message
NodeSummary: id version createdMs updatedMs hostname isSelf status lastContactMs isCopied availability role
  managerStatus address managerAddress labels engineLabels os architecture cpuCount memoryBytes daemonVersion
  remaining data
NodeSummary.data: kind name services
NodeSummary.remaining: containerName state reason
NodeUsage: cpuShare memoryBytes memoryFreeBytes diskPath diskBytes diskFreeBytes diskInodes diskFreeInodes
Problem: id kind severity title subject projectName serviceName sinceMs cause -detail fix -actions causedBy revision
  causeEndedMs isPlanned silencedUntilMs
Problem.subject: type name
Project: name services networks volumes secrets configs models
Project.configs: name file environment external labels driver driver_opts template_driver content
Project.models: name model context_size runtime_flags
Project.networks: name driver driver_opts ipam external internal attachable labels enable_ipv4 enable_ipv6
Project.networks.ipam: driver config options
Project.networks.ipam.config: subnet gateway ip_range aux_addresses
Project.secrets: name file environment external labels driver driver_opts template_driver content
Project.volumes: name driver driver_opts external labels
ProjectLogEvent: kind names container service stream time text isPartial exitCode isRestarting node replaced
  isFollowedUp
ProjectPermits: project permits
ProjectSummary: name workingDir configFiles
Protection: hasData unsaved warnings provedMs savedMs frequency risks
Protection.risks: node cause remedy defeatsFailover
Revision: number deployedMs isPresent commit result user subject author run upload restores restoredFrom
  dataRestores adoptedFrom failedService trialEndsMs hasNewCode newSettings changes
Revision.dataRestores: timeMs from
RouteSummary: url host path port tls redirectFrom certificates projectName serviceName containers ready
  isInMaintenance waitsFor
RouteSummary.certificates: host status
RunningScan: image users report problem
RunningScan.users: project name nodes
ScanException: id pattern untilMs reason
ScanReport: imageId packageCount databaseBuiltMs findings
ScheduledRun: id trigger timeMs state startedMs endedMs container exitCode message count
Series: name measure values
Service: profiles annotations attach build -develop blkio_config cap_add cap_drop cgroup_parent cgroup cpu_count
  cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpus cpuset cpu_shares command configs
  container_name credential_spec depends_on deploy device_cgroup_rules devices dns dns_opt dns_search domainname
  entrypoint provider environment env_file expose extends external_links extra_hosts group_add gpus hostname
  healthcheck image init ipc isolation labels label_file links logging mem_limit mem_reservation memswap_limit
  mem_swappiness mac_address models network_mode networks oom_kill_disable oom_score_adj pid pids_limit platform
  ports privileged pull_policy read_only restart runtime scale secrets security_opt shm_size stdin_open
  stop_grace_period stop_signal storage_opt sysctls tmpfs tty ulimits use_api_socket user userns_mode uts volumes
  volumes_from working_dir pre_start post_start pre_stop triggers
Service.blkio_config: weight weight_device device_read_bps device_read_iops device_write_bps device_write_iops
Service.blkio_config.device_read_bps: path rate
Service.blkio_config.device_read_iops: path rate
Service.blkio_config.device_write_bps: path rate
Service.blkio_config.device_write_iops: path rate
Service.blkio_config.weight_device: path weight
Service.build: context dockerfile dockerfile_inline entitlements args provenance sbom ssh labels cache_from cache_to
  no_cache no_cache_filter additional_contexts pull extra_hosts isolation network target secrets shm_size tags
  ulimits platforms privileged
Service.build.secrets: source target uid gid mode
Service.build.ulimits: soft hard
Service.configs: source target uid gid mode
Service.credential_spec: config file registry
Service.depends_on: condition restart required
Service.deploy: mode replicas labels update_config rollback_config resources restart_policy placement endpoint_mode
Service.deploy.placement: constraints preferences max_replicas_per_node
Service.deploy.placement.preferences: spread
Service.deploy.resources: limits reservations
Service.deploy.resources.limits: cpus memory pids devices generic_resources
Service.deploy.resources.limits.devices: capabilities driver count device_ids options
Service.deploy.resources.limits.generic_resources: discrete_resource_spec
Service.deploy.resources.limits.generic_resources.discrete_resource_spec: kind value
Service.deploy.resources.reservations: cpus memory pids devices generic_resources
Service.deploy.resources.reservations.devices: capabilities driver count device_ids options
Service.deploy.resources.reservations.generic_resources: discrete_resource_spec
Service.deploy.resources.reservations.generic_resources.discrete_resource_spec: kind value
Service.deploy.restart_policy: condition delay max_attempts window
Service.deploy.rollback_config: parallelism delay failure_action monitor max_failure_ratio order
Service.deploy.update_config: parallelism delay failure_action monitor max_failure_ratio order
Service.devices: source target permissions
Service.env_file: path required format
Service.extends: file service
Service.gpus: capabilities driver count device_ids options
Service.healthcheck: test timeout interval retries start_period start_interval disable
Service.logging: driver options
Service.models: endpoint_var model_var
Service.networks: aliases driver_opts gw_priority interface_name ipv4_address ipv6_address link_local_ips
  mac_address priority
Service.ports: name mode host_ip target published protocol app_protocol
Service.post_start: command user privileged working_dir environment image per_replica
Service.pre_start: command user privileged working_dir environment image per_replica
Service.pre_stop: command user privileged working_dir environment image per_replica
Service.provider: type options
Service.secrets: source target uid gid mode
Service.triggers: manual schedule
Service.triggers.schedule: cron timezone concurrency missed_fires
Service.ulimits: soft hard
Service.volumes: type source target read_only consistency bind volume tmpfs image
Service.volumes.bind: selinux propagation create_host_path recursive
Service.volumes.image: subpath
Service.volumes.tmpfs: size mode
Service.volumes.volume: labels nocopy subpath
ServiceDefinition: spec networks volumes secrets configs
ServiceDefinition.configs: id name
ServiceDefinition.networks: id name
ServiceDefinition.secrets: id name
ServiceDefinition.volumes: name driver driver_opts external labels
ServiceDetails: summary definition previous versions runs addresses tasks
ServiceDetails.addresses: networkId ip ip6
ServiceExplanation: service lines brief
ServiceSummary: id version createdMs updatedMs projectName serviceName isAlone mode desired replicas runningReplicas
  completedReplicas image dependsOn commonWrites labels ports update
ServiceSummary.ports: hostIp hostPort containerPort protocol
ServiceSummary.update: state startedMs endedMs message
Signer: kind publicKey identity isPattern issuer trustedRoot
Silence: type name untilMs
StandbyStatus: volume projectName volumes from isFromUp node timeMs pauseMs isTooOld isBeforeRestore isEmptied
  everyMs failover failure
SwarmSettings: isAutolocked certificateMs heartbeatMs tuning
SwarmStatus: state nodeId clusterId role managers address isReady heartbeatMs etcdUrl storeProblem awaitsTunnel
  noSession
SwarmStatus.noSession: why fix
TaskDetails: summary version createdMs updatedMs specHash isCurrent isReady isLost addresses
TaskDetails.addresses: networkId ip ip6
TaskSummary: id projectName serviceName isAlone slot containerId containerName image nodeId hostname desired state
  sinceMs exitCode health restarts isDone isOutdated reserved isBound isFormer error ports
TaskSummary.error: code message hint fact
TaskSummary.ports: hostIp hostPort containerPort protocol
TaskSummary.reserved: nanoCpus memoryBytes
UsageSample: timeMs cpuMs memoryBytes receivedBytes sentBytes
Version: Version NodeVersion Arch Os
Volume: name mountpoint labels options createdMs projectName isInUse isKept
VolumeUsage: name containerCount sizeBytes
`;

export const viewerFields: ReadonlyMap<string, ReadonlySet<string>> = new Map(
  table
    .trim()
    .split(/\n(?! )/)
    .map((row) => {
      const [name = '', ...fields] = row.split(/:?\s+/);
      return [name, new Set(fields)];
    }),
);
