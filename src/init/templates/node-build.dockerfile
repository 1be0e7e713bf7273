FROM node:{{version}} AS build
{{tool}}
WORKDIR /app
{{before}}
RUN --mount=type=cache,target=/cache {{install}}
{{after}}
