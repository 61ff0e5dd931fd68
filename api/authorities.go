package api

// SecretAuthorities stands for the certificates of the CAs that a node trusts. Its agent takes them from the machine,
// not from etcd, so they always fit the node's phase of a rotation.
const SecretAuthorities = "authorities"

// Authorities is the placeholder of SecretAuthorities.
const Authorities = "${secret:" + SecretAuthorities + "}"
