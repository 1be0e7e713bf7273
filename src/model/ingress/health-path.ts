/** Every running proxy answers this path, for any host: with status 200 if its node can serve visitors, or else 503. */
export const healthPath = '/.well-known/flotilla/health';
