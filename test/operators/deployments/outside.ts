// What the leader gets instead of connections to a database outside the cluster.

export const outsideDatabase = {
  url: 'postgres://app:horse@db.shop.test/app',
  isDown: false,
  connections: 0,
};

export async function acceptsConnections({ host, port }): Promise<boolean> {
  if (outsideDatabase.isDown || `${host}:${port}` !== 'db.shop.test:5432') return false;
  outsideDatabase.connections += 1;
  return true;
}
