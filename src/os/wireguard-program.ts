import { connect } from 'node:net';
import { AppError } from '../base/app-error.ts';
import { formatCidr, formatIp, parseCidr, parseIp } from '../base/cidr.ts';
import { findProgram } from './machine.ts';
import { startChild } from './spawn.ts';
import { publicKeyOf } from './wireguard.ts';
import type {
  WireguardChange,
  WireguardEndpoint,
  WireguardLink,
  WireguardPeer,
  WireguardState,
} from './wireguard.ts';

/**
 * WireGuard as a program, for kernels without it. It creates its link, keeps running when this process exits, and
 * ends when the link is removed. Its socket speaks the protocol of wireguard.com/xplatform.
 */
const program = 'wireguard-go';
const answerMs = 5000;

export function hasWireguardProgram(): boolean {
  return findProgram([program]) !== null;
}

/** Resolves when the link exists. Errors: OS_WIREGUARD. */
export async function startWireguardProgram(linkName: string): Promise<void> {
  const child = startChild([findProgram([program]) ?? program, linkName], {
    stdio: ['ignore', 'ignore', 'ignore'],
    detached: true,
  });
  const { code } = await child.ended;
  if (code !== 0) throw problem(`${program} could not create the link ${linkName} (code ${code})`);
}

export function programLink(linkName: string): WireguardLink {
  return {
    read: async () => parseState(await request(linkName, 'get=1\n\n')),
    change: async (change) => {
      const answer = await request(linkName, formatChange(change));
      const errno = /^errno=(-?\d+)$/m.exec(answer)?.[1];
      if (errno !== '0')
        throw problem(`${program} rejected its configuration (errno ${errno ?? 'missing'})`);
    },
  };
}

function request(linkName: string, text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path: `/var/run/wireguard/${linkName}.sock` });
    let answer = '';
    const fail = (reason: string): void => {
      socket.destroy();
      reject(problem(`${program} does not answer: ${reason}`));
    };
    socket.setTimeout(answerMs, () => fail('timeout'));
    socket.on('error', (error) => fail(error.message));
    socket.on('close', () => fail('the connection was closed'));
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString('latin1');
      if (!answer.endsWith('\n\n')) return;
      resolve(answer);
      socket.destroy();
    });
    socket.write(text);
  });
}

export function formatChange(change: WireguardChange): string {
  const lines = [
    'set=1',
    ...(change.privateKey === undefined ? [] : [`private_key=${hexOf(change.privateKey)}`]),
    ...(change.port === undefined ? [] : [`listen_port=${change.port}`]),
    ...change.remove.flatMap((key) => [`public_key=${hexOf(key)}`, 'remove=true']),
    ...change.set.flatMap((peer) => [
      `public_key=${hexOf(peer.publicKey)}`,
      ...(peer.endpoint === null ? [] : [`endpoint=${endpointText(peer.endpoint)}`]),
      `persistent_keepalive_interval=${peer.keepaliveS}`,
      ...peer.allowedIps.map((one) => `allowed_ip=${formatCidr(one)}`),
    ]),
  ];
  return `${lines.join('\n')}\n\n`;
}

export function parseState(text: string): WireguardState {
  const [own = '', ...peers] = text.split(/^(?=public_key=)/m);
  const field = (part: string, name: string): string | undefined =>
    new RegExp(`^${name}=(.*)$`, 'm').exec(part)?.[1];
  const privateKey = field(own, 'private_key');
  return {
    publicKey: privateKey === undefined ? null : publicKeyOf(base64Of(privateKey)),
    port: Number(field(own, 'listen_port') ?? 0),
    peers: peers.map((part): WireguardPeer & { lastHandshakeS: number } => ({
      publicKey: base64Of(field(part, 'public_key') ?? ''),
      endpoint: parseEndpoint(field(part, 'endpoint') ?? ''),
      allowedIps: [...part.matchAll(/^allowed_ip=(.*)$/gm)].flatMap(
        (one) => parseCidr(one[1] ?? '') ?? [],
      ),
      keepaliveS: Number(field(part, 'persistent_keepalive_interval') ?? 0),
      lastHandshakeS: Number(field(part, 'last_handshake_time_sec') ?? 0),
    })),
  };
}

function endpointText({ ip, port }: WireguardEndpoint): string {
  return ip.family === 4 ? `${formatIp(ip)}:${port}` : `[${formatIp(ip)}]:${port}`;
}

function parseEndpoint(text: string): WireguardEndpoint | null {
  const parts = /^\[?([^\]]+)\]?:(\d+)$/.exec(text);
  const ip = parseIp(parts?.[1] ?? '');
  return ip === null ? null : { ip, port: Number(parts?.[2]) };
}

function hexOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString('hex');
}

function base64Of(hex: string): string {
  return Buffer.from(hex, 'hex').toString('base64');
}

function problem(message: string): AppError {
  return new AppError({ code: 'OS_WIREGUARD', message });
}
