FROM node:26-slim
# A new volume gets the owner of this directory.
RUN mkdir /uploads && chown node /uploads
WORKDIR /app
COPY *.js package.json greeting.txt ./
USER node
