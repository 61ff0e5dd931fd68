package secretfile

import "strings"

// PassphraseVariable is the environment variable for Options.Passphrase.
const PassphraseVariable = "DEVCTL_PASSPHRASE"

// PassphraseVariableOf returns the variable for one stack, which comes before PassphraseVariable.
func PassphraseVariableOf(stack string) string {
	return PassphraseVariable + "_" + strings.ToUpper(strings.ReplaceAll(stack, "-", "_"))
}
