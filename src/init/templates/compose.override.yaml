# For your own machine. A push leaves this file out, so that the server publishes no port.
services:
  web:
    ports: ["127.0.0.1:{{hostPort}}:{{port}}"]
