package api

// SecretVariablesKey takes the place of SecretServiceKey for a file of secret variables that has its own key.
const SecretVariablesKey = "variables-key"
