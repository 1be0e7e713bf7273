services:
  web:
    volumes: ["web-data:/data"]
volumes:
  web-data: {}
