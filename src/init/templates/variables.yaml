services:
  web:
    # On a server, this stands for the variables of `flotilla env set`.
    env_file: [{path: .env, required: false}]
