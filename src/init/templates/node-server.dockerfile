{{build}}

FROM node:{{version}}{{release}}-slim
{{tool}}
{{libraries}}
# A volume at /data gets this owner, so the server can write to it.
RUN install -d -o node -g node /data
ENV NODE_ENV=production HOST=0.0.0.0 PORT={{port}} PATH={{path}}:$PATH
# Bash passes SIGTERM on to the last program of a script.
ENV npm_config_script_shell=/bin/bash npm_config_update_notifier=false
{{listen}}
COPY --from=build --chown=node:node /app /app
WORKDIR {{workDir}}
{{volumes}}
USER node
EXPOSE {{port}}
CMD {{command}}
