FROM node:{{version}}{{release}} AS build
{{tool}}
ENV PATH={{path}}:$PATH
WORKDIR /app
{{before}}
RUN --mount=type=cache,target=/cache {{withVariables}} unset NODE_ENV; {{install}}
{{after}}
