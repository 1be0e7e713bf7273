services:
  web:
    {{build}}
    restart: unless-stopped
    {{init}}
    {{expose}}
