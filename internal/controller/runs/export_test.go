package runs

const MaxDue, MaxPlanned = maxDue, maxPlanned

var Add, SetPause = add, setPause
