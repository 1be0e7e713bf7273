services:
  web:
    # An update only replaces the old container once the new one passes this check.
    healthcheck:
      test: {{test}}
      interval: {{interval}}
      timeout: 10s
      start_period: 2m
