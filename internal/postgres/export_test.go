package postgres

const AdvanceWAL = advanceWAL
