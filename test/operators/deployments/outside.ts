// What the leader gets instead of connections to a database outside the cluster.

export const outsideDatabase = {
  url: 'postgres://app:horse@db.shop.test/app',
  isDown: false,
  connections: 0,
};

export async function isServerDown({ host, port }): Promise<boolean> {
  if (!outsideDatabase.isDown) outsideDatabase.connections += 1;
  return outsideDatabase.isDown || `${host}:${port}` !== 'db.shop.test:5432';
}
