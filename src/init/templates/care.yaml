services:
  web:
    # A container that has become unhealthy is restarted.
    deploy:
      restart_policy: {condition: any}
