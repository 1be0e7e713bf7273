FROM node:{{version}} AS build
{{tool}}
WORKDIR /app
ENV PATH={{path}}:$PATH
{{before}}
RUN --mount=type=cache,target=/cache {{withVariables}} unset NODE_ENV; {{install}}
{{after}}
