services:
  web:
    build: .
    expose: [8080]
    environment:
      GREETING: Welcome!
    deploy:
      replicas: 2
