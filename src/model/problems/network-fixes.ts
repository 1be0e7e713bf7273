import { overlayPortsDefault, type PortProblem } from '../node-network.ts';

// A worker has no list of problems, but its `doctor` knows these about itself.

export const tunnelFix: string =
  `open port ${overlayPortsDefault.encrypted}/udp between the nodes (with ufw: sudo ufw allow ` +
  `${overlayPortsDefault.encrypted}/udp); if both are behind NAT, one of them needs this port forwarded`;

export const silentNodeFix: string = `check that it is up, and ${tunnelFix}`;

export function narrowPathFix(mtu: number): string {
  return `other traffic may still hang: set the MTU of the node's network interface to ${mtu}, or let ICMP pass the firewalls on the way`;
}

export function takenPortFix({ hostPort }: Pick<PortProblem, 'hostPort'>): string {
  return `stop the program that uses it, or publish another port; \`sudo ss -lnp sport = :${hostPort}\` names it`;
}
