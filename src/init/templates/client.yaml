services:
  {{service}}:
    environment:
      {{variable}}: {{url}}
    depends_on:
      {{server}}: {condition: service_healthy}
