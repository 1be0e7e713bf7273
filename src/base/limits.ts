/** Limits for loops, queues and inputs, with the unit in each name. */
export const limits = {
  /** One encoded object of the store. Larger proposals are rejected. */
  objectBytesMax: 1_500_000,
  /** The request body of an API call, except streams. */
  requestBytesMax: 64 * 1024 * 1024,
  /** One JSON text from a user. Keys, objects and lists take several times the memory and time of other values. */
  jsonValuesMax: 1_000_000,
  jsonKeysMax: 600_000,
  jsonCollectionsMax: 250_000,
  /** A JSON body in Docker's API. */
  dockerRequestBytesMax: 4 * 1024 * 1024,
  /** The URL and headers of a request to Docker's API, which contain logins and the options of builds. */
  dockerHeaderBytesMax: 1024 * 1024,
  /** Commands that a node remembers before their start and after their end; then it forgets the oldest. */
  preparedExecsMax: 4096,
  /** How often `service update` tries, while others change the same service. */
  serviceUpdateTriesMax: 20,
  /** The request body of a client without a valid certificate, on the port for other nodes. */
  untrustedRequestBytesMax: 256 * 1024,
  /** Input that was sent to a command but not read by it yet. */
  inputWindowBytes: 256 * 1024,
  /**
   * Characters of one log line that are buffered before they are passed on; a longer line is passed on in
   * parts.
   */
  logLineLengthMax: 1024 * 1024,
  /** Bytes of container logs to read before other work gets a turn. */
  logBytesPerTurn: 1024 * 1024,
  /** The size of daemon.log, if a command started the daemon; one older file of the same size is kept. */
  daemonLogBytesMax: 8 * 1024 * 1024,
  /** Containers of one service. */
  replicasMax: 5_000,
  /** Containers behind a published port or a service's virtual address. */
  portTargetsMax: 8_192,
  /**
   * These apply in a cluster with several managers, where a leader that is busy for too long loses its leadership:
   * one message to the API, and then one application (docs/limits.md).
   */
  clusterRequestBytesMax: 32 * 1024 * 1024,
  clusterRequestValuesMax: 250_000,
  clusterServicesMax: 1_000,
  clusterContainersMax: 10_000,
  clusterNetworksMax: 100,
  clusterVolumesMax: 2_000,
  /** Secrets and configs: their number, and their contents together. */
  clusterDataFilesMax: 2_000,
  clusterDataBytesMax: 8 * 1024 * 1024,
  /** Published ports of one service: two versions of it have to fit into one object of the store. */
  clusterServicePortsMax: 10_240,
  /** Published ports, counted for each container. */
  clusterPortsMax: 40_000,
  /** The definitions of the application's containers on one node: each is sent with its own copy. */
  nodeDefinitionValuesMax: 200_000,
  /** Variables and labels among these values: large maps take several times as long as lists. */
  nodeVariablesMax: 100_000,
  nodeDefinitionBytesMax: 8 * 1024 * 1024,
  /** The heap of the process that loads compose files for the daemon. */
  loaderHeapBytesMax: 512 * 1024 * 1024,
  /** One compose file. Larger ones are rejected before they are read. */
  composeFileBytesMax: 2 * 1024 * 1024,
  /** The compose files of an application that is deployed as text, which is kept with its revision. */
  storedSourceBytesMax: 256 * 1024,
  /** One secret or config, as in Docker Swarm; encoded in base64, it fits into one object of the store. */
  dataFileBytesMax: 1000 * 1024,
  /** All files that a project refers to, together. */
  projectFilesBytesMax: 64 * 1024 * 1024,
  /** The files of a project that are deployed with it: in total and compressed, each one unpacked, each part. */
  deployedFilesBytesMax: 8 * 1024 * 1024,
  deployedFilesUnpackedMax: 64 * 1024 * 1024,
  deployedPartBytesMax: 1_000_000,
  /** The files and directories that one writable path of a project can get from another machine. */
  sentEntriesMax: 20_000,
  /** The contents of files that one request may ask about. */
  askedContentsMax: 200_000,
  /** All files of a project that travel outside the store, because they exceed the limits above. */
  listedFilesBytesMax: 1024 * 1024 * 1024,
  /** YAML tokens in one compose file, which determine the time that parsing takes. */
  composeFileLexemesMax: 400_000,
  /** Documents in one compose file. */
  composeDocumentsMax: 100,
  /**
   * Values in one document of a compose file, also after its aliases have been expanded. The reference
   * implementation has the same limit.
   */
  composeNodesMax: 100_000,
  composeValuesMax: 300_000,
  /** Characters of all values of a project, with variables, aliases, `extends` and env files expanded. */
  composeTextMax: 32 * 1024 * 1024,
  /** Levels of nesting in a compose file. */
  composeDepthMax: 200,
  /** Files included by `include`; a file that is included twice counts twice. */
  composeIncludesMax: 1_000,
  /** The longest chain of services that extend each other. */
  composeExtendsMax: 500,
  /** Ports of one application, with ranges expanded. */
  composePortsMax: 25_000,
  /** Diagnostics reported for one project. */
  diagnosticsMax: 200,
  /** Characters of a diagnostic's message or hint. */
  diagnosticTextMax: 600,
  /** One Dockerfile, or one ignore file. */
  dockerfileCharsMax: 2 * 1024 * 1024,
  dockerfileStagesMax: 1_000,
  buildCacheBytesMax: 20e9,
  /** As in BuildKit. */
  buildSecretBytesMax: 500 * 1024,
  /** Files and directories of one build context. */
  buildContextEntriesMax: 1_000_000,
  /** Output shown for one build step; the rest is dropped. */
  buildOutputBytesMax: 2 * 1024 * 1024,
  /** An image manifest or index, as recommended by the distribution specification. */
  manifestBytesMax: 4 * 1024 * 1024,
  /** Entries of one layer's archive. */
  layerEntriesMax: 2_000_000,
  /** A path in a layer: the longest that Linux accepts in a system call. */
  layerPathBytesMax: 4095,
  /** A path in a container that is exported or copied: the time per file grows with the length. */
  containerPathBytesMax: 16 * 1024,
  /** One layer, unpacked. */
  layerBytesMax: 64 * 1024 * 1024 * 1024,
  /**
   * A layer is a decompression bomb if it takes more than this many times its size on disk, more than
   * `layerBombBytesMin`, and more than a quarter of the free space.
   */
  layerRatioMax: 250,
  layerBombBytesMin: 256 * 1024 * 1024,
  /** Layers of one image; overlayfs supports 500. */
  imageLayersMax: 256,
  /** Blobs of one image that are downloaded concurrently. */
  pullLayersAtOnce: 3,
  /** Entries and images in an image archive. */
  archiveEntriesMax: 20_000,
  archiveImagesMax: 1_000,
  /** Blobs of one image that are uploaded concurrently. */
  pushLayersAtOnce: 5,
  /** Processes that unpack layers, for all pulls together. */
  unpackersMax: 6,
  /** Those that may wait for a download: a registry that stops sending must not block all other images. */
  downloadUnpackersMax: 4,
} as const;
