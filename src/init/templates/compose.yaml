services:
  web:
    {{build}}
    restart: unless-stopped
    {{expose}}
    # On a server, .env stands for the variables of `flotilla env set`.
    {{shared}}
    {{generate}}
  {{others}}
{{volumes}}
