{{build}}

FROM node:{{version}}-slim
{{tool}}
{{libraries}}
# A volume at /data gets this owner, so the server can write to it.
RUN install -d -o node -g node /data
ENV NODE_ENV=production HOST=0.0.0.0 PORT={{port}} PATH=/app/node_modules/.bin:$PATH
COPY --from=build --chown=node:node /app /app
WORKDIR /app
USER node
EXPOSE {{port}}
# The server is started without a package manager in between, so that it receives SIGTERM.
CMD {{command}}
