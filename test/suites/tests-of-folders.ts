/** The runs of scripts/test.sh that are no test files, by their make target. */
export const simulations = [
  'wal-crash',
  'raft-vectors',
  'conformance',
  'chaos',
  'sim-operators',
  'sim',
  'mutations',
];

/**
 * The long tests that a change in a folder concerns, with the folder's own end-to-end test first. A key is a glob of folders.
 * A value has simulations, and globs of files below test/ without their endings. Every row that matches counts.
 * A change in src/NAME also concerns the unit tests in test/NAME.
 */
export const testsOfFolders: Readonly<Record<string, readonly string[]>> = {
  'src/actions': ['e2e/product/commands', 'operators/*', 'sim-operators'],
  'src/actions/{app-backups,recovery,storage}': [
    'e2e/product/{app-backup,backup-*,*-recipe,recovery,rehearsed-paths,restic,system-paths,former-owners}',
    'e2e/cluster/*backup*',
    'e2e/releases/{old-backups,*-dumps}',
  ],
  'src/actions/{containers,events,logs}': ['e2e/product/{container-commands,run,logs,streams,attached}'],
  'src/actions/{data-steps,own-data,own-dirs,volume-data}': [
    'e2e/product/{dropped-data,changed-mounts,renamed-services,generated,networks-volumes,former-password}',
    'e2e/product/small-disk',
    'e2e/cluster/{data*,volume-move,path-moves,shared-storage,home,members}',
  ],
  'src/actions/databases': [
    'e2e/product/database-upgrade{,-clients}',
    'e2e/cluster/database-takeover',
    'e2e/releases/*-data',
  ],
  'src/actions/git': [
    'e2e/product/{generated*,git-statuses,kept-choices,settings}',
    'e2e/releases/*-pushes*',
    'releases/*',
  ],
  'src/actions/{images,policy,scans}': ['e2e/product/image-*', 'e2e/cluster/*image*', 'e2e/images/*'],
  'src/actions/{projects,revisions}': [
    'e2e/product/{harmless-changes,plan,changes,image-habits,down,rerun,revision-files,settings}',
    'e2e/cluster/{follower-run,way-back}',
    'operators/deployments/*',
  ],
  'src/{actions/docker-import,docker/import}': ['e2e/import/*'],
  'src/{actions/project-files,deploy/mounts}': [
    'e2e/product/{file-changes,late-mounts,revision-files}',
    'e2e/cluster/{project-files,mounts}',
    'operators/mounts/*',
    'e2e/releases/*-laptop',
  ],
  'src/*/{problems,notifications}': ['e2e/cluster/{mail,problems/*,judged-faults}'],
  'src/*/schedules': ['e2e/cluster/schedules'],
  'src/*/standby': ['e2e/cluster/{standby,last-copy}', 'e2e/engine/still-copy'],
  'src/agent': [
    'e2e/product/{hooks,gates,shutdown,host-changes,crash}',
    'e2e/cluster/{restarts,host-parts}',
  ],
  'src/{api,rpc,server,wire}': [
    'e2e/product/{lenient-calls,streams,ended-commands,bad-network,bounds}',
    'e2e/cluster/{silent-nodes,stalls}',
    'e2e/releases/*-mixed',
  ],
  'src/base': ['e2e/product/{messages,bad-input,bounds}', 'e2e/cluster/limits'],
  'src/cli': [
    'e2e/product/{*commands,*habits,completion,compose-run,gone-clients,copy-prune,interrupt,nothing,terminal}',
    'conformance/*',
    'e2e/manual/*',
    'e2e/releases/*-{manual,tutorials}',
  ],
  'src/cli/application': ['e2e/cluster/targets'],
  'src/cli/commands/deploy': ['e2e/product/output'],
  'src/cli/remote': ['e2e/install/{remote,setup,ssh}'],
  'src/{cluster,graph}': [
    'e2e/product/{{docker,swarm}-results,migration,new-versions,recreate,shared*,stopped-ports,swarm-waits}',
    'e2e/cluster/{order,releases,stacks,nodes,flaps,misplaced,preflight}',
    'operators/**/*',
    'sim-operators',
  ],
  'src/daemon': ['e2e/product/{shutdown,lost-store,crash}', 'e2e/cluster/lab', 'e2e/rootless/*'],
  'src/deploy': [
    'e2e/product/{deploy-inputs,deploy-module,deploy-results,fullstack,large-contexts,push-results}',
    'e2e/cluster/deploy-election',
  ],
  'src/{deploy/commit,init}': [
    'e2e/product/{generated,generated-*,output}',
    'e2e/releases/*-pushes*',
    'releases/*',
  ],
  'src/{docker,server/docker}': ['e2e/docker/*'],
  'src/{dockerfile,*/build}': ['e2e/product/{build*,git-builds,links}', 'conformance'],
  'src/engine': ['e2e/engine/*', 'e2e/product/{log*,image-*}'],
  'src/{ingress,*/ingress,*/certificates,*/dns-records,*/metrics}': ['e2e/ingress/*'],
  'src/kubernetes': ['e2e/kubernetes/*'],
  'src/manager': ['e2e/cluster/{managers,quorum,partitions}', 'chaos'],
  'src/manager/etcd': ['e2e/etcd/*', 'e2e/cluster/etcd*'],
  'src/manager/store': ['e2e/cluster/{autolock,old-disk}', '{sim,linearizability}/*', 'wal-crash'],
  'src/{membership,trust}': [
    'e2e/cluster/{*join,roles,roaming,own-address,last-manager,locked-out,autolock}',
  ],
  'src/model': ['e2e/product/language', '{api,releases}/*', 'e2e/releases/*'],
  'src/net': ['e2e/net/*', 'e2e/cluster/{networks,firewalls,resolvers}', 'e2e/product/ping'],
  'src/os': ['e2e/engine/*', 'e2e/install/{doctor-fix,hosts,way-out}', 'e2e/rootless/*'],
  'src/raft': ['sim/*', 'e2e/cluster/quorum', 'sim', 'raft-vectors', 'mutations'],
  'src/signing': ['e2e/images/signatures'],
  '{src/spec,schemas}': ['e2e/product/{language,bad-input}', 'conformance'],
  'src/{ui,server/web}': ['e2e/ui/*'],
  '{bin,build,packaging}': ['e2e/install/*', 'packaging/*'],
  'docs/guide': ['e2e/manual/*'],
  examples: ['e2e/product/{fullstack,links}', 'e2e/ingress/example', 'e2e/images/base-images'],
  'test/sim': ['sim/*', 'mutations'],
};
