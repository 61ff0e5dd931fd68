package postgres

const AdvanceWAL = advanceWAL

const Keepalives = keepalives
