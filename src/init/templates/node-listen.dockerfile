# Nobody can reach localhost in a container, so port {{port}} opens on all of its addresses instead.
COPY <<'END' /opt/listen.cjs
const server = require('net').Server.prototype, { listen } = server;
const isLocal = (port, host) => ['localhost', '127.0.0.1', '::1'].includes(host) && port == {{port}};
server.listen = function (...args) {
  if (isLocal(args[0], args[1])) args.splice(1, 1);
  else if (args[0] && isLocal(args[0].port, args[0].host)) args[0] = { ...args[0], host: undefined };
  return listen.apply(this, args);
};
END
ENV NODE_OPTIONS=--require=/opt/listen.cjs
