{{name}}:
  build: *build
  command: {{command}}
  restart: {{restart}}
  {{shared}}
  healthcheck: {disable: true}
  # A database or a volume that is added to web on the server also reaches this service.
  x-settings-of: web
