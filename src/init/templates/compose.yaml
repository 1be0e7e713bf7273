services:
  web:
    {{build}}
    restart: unless-stopped
    {{expose}}
    {{shared}}
    {{generate}}
  {{others}}
{{volumes}}
