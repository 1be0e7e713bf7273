services:
  web:
    environment:
      PORT: "{{port}}"
