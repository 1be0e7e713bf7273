import { once } from 'node:events';
import { createServer } from 'node:http';

export type FakeDocker = AsyncDisposable & {
  containers: object[];
  volumes: object[];
  restart: string;
  isHanging: boolean;
};

/** Answers the calls of a survey with the fields that Docker 28 has. */
export async function fakeDocker(socketPath: string): Promise<FakeDocker> {
  const server = createServer(({ url }, response) => {
    const lists: Record<string, unknown> = {
      '/containers/json?all=1': docker.containers,
      '/volumes': { Volumes: docker.volumes },
    };
    const details = { HostConfig: { RestartPolicy: { Name: docker.restart } } };
    if (!docker.isHanging) response.end(JSON.stringify(lists[url ?? ''] ?? details));
  });
  const docker: FakeDocker = {
    containers: [],
    volumes: [],
    restart: 'no',
    isHanging: false,
    [Symbol.asyncDispose]: () => {
      server.closeAllConnections();
      return server[Symbol.asyncDispose]();
    },
  };
  await once(server.listen(socketPath), 'listening');
  return docker;
}

/** A running container of Compose, with one mount on /data. */
export function composed(project: string, service: string, mount: object): object {
  return {
    Id: `${project}${service}`,
    Names: [`/${project}-${service}-1`],
    Image: 'busybox',
    State: 'running',
    Labels: {
      'com.docker.compose.project': project,
      'com.docker.compose.service': service,
      'com.docker.compose.config-hash': '1',
    },
    Mounts: [{ Type: 'bind', Destination: '/data', RW: true, ...mount }],
  };
}
