package components

// UDP is only for the ports of services.
const UDP Protocol = "udp"
