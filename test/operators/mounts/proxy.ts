// What the list of routes gets instead of a node's proxy, which the simulator lacks.

export async function inspectOwnProxy() {
  return { address: '0.0.0.0', httpPort: 80, httpsPort: 443, problems: [], firewall: [] };
}
