// Package zxcvbn replaces a library that rates passwords when the pulumi program is compiled. The original unpacks its
// dictionaries at every start of pulumi.
package zxcvbn

import "math"

// Strength says how hard a text is to guess.
type Strength struct{ Entropy float64 }

// PasswordStrength rates every text as a secret. For a key with a name like "password", pulumi then asks for --secret or
// --plaintext.
func PasswordStrength(string, []string) Strength { return Strength{Entropy: math.Inf(1)} }
