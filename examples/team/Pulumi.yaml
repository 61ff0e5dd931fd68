name: team
runtime: go
stackConfigDir: stacks
