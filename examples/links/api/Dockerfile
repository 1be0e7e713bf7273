# syntax=docker/dockerfile:1
FROM node:26-slim
WORKDIR /app
# The packages are installed again only when one of these two files has changed, and then from npm's cache.
COPY package.json package-lock.json ./
RUN --mount=type=cache,target=/root/.npm npm ci --no-audit --no-fund
COPY . .
RUN mkdir /data && chown node:node /data
USER node
ENV DATABASE=/data/links.db PORT=3000
EXPOSE 3000
CMD ["node", "src/server.js"]
