import assert from 'node:assert/strict';
import { pushImage } from '../../../examples/images/push.ts';

/** Gives the newest image of the lab's registry the tags that the templates name, and more variables. */
export async function addTags(
  registry: string,
  { name, tags, env = [] }: { name: string; tags: readonly string[]; env?: readonly string[] },
): Promise<void> {
  const get = async (path: string): Promise<Buffer> => {
    const headers = { accept: 'application/vnd.oci.image.manifest.v1+json' };
    const response = await fetch(`${registry}/v2/library/${name}/${path}`, { headers });
    assert.ok(response.ok, `the registry lacks ${name}`);
    return Buffer.from(await response.arrayBuffer());
  };
  const manifest = JSON.parse((await get('manifests/latest')).toString());
  const { config, rootfs } = JSON.parse((await get(`blobs/${manifest.config.digest}`)).toString());
  const layers = await Promise.all(
    manifest.layers.map(async ({ digest }, index) => ({
      digest,
      diffId: rootfs.diff_ids[index],
      blob: await get(`blobs/${digest}`),
    })),
  );
  await pushImage(registry, `library/${name}`, tags, layers, {
    env: [...config.Env, ...env],
    entrypoint: config.Entrypoint,
    cmd: config.Cmd,
    workingDir: config.WorkingDir,
    exposed: config.ExposedPorts && Object.keys(config.ExposedPorts),
    volumes: config.Volumes && Object.keys(config.Volumes),
    stopSignal: config.StopSignal,
  });
}
