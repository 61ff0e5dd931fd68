package statuscmd

var StatusLines = statusLines
