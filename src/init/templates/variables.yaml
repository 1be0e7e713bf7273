services:
  {{service}}:
    environment:
      {{variables}}
