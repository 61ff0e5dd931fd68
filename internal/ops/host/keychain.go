package host

import (
	"context"
	"crypto/sha1"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// keychainCopies is the folder with a copy of each CA in the keychain. macOS needs the old certificate to remove it.
const keychainCopies = "Library/Application Support"

// keychain returns the system's keychain on macOS, and "" elsewhere. Safari, Chrome, Firefox and curl all use it.
func (t Trust) keychain() string {
	file := filepath.Join(t.Root, "Library/Keychains/System.keychain")
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

// setInKeychain replaces the stack's CA.
func (t Trust) setInKeychain(ctx context.Context, s Sites) error {
	file := t.File(s.Stack)
	if err := t.removeFromKeychain(ctx, file); err != nil {
		return err
	}
	if _, err := put(ctx, file, s.CA); err != nil || s.CA == "" {
		return err
	}
	err := asRoot(ctx, "", "security", "add-trusted-cert", "-d", "-r", "trustRoot", "-k", t.keychain(), file)
	if err != nil { // the user may have cancelled the dialog, and Has must not find the copy
		_, left := put(context.WithoutCancel(ctx), file, "")
		return errors.Join(err, left)
	}
	return nil
}

func (t Trust) removeFromKeychain(ctx context.Context, file string) error {
	text, _ := os.ReadFile(file)
	old, _ := pem.Decode(text)
	if old == nil {
		return nil
	}
	// A user may have removed it in Keychain Access.
	trusted := runWith(ctx, "", "security", "verify-cert", "-l", "-L", "-c", file) == nil
	if err := asRoot(ctx, "", "security", "remove-trusted-cert", "-d", file); err != nil && trusted {
		return err
	}
	hash := fmt.Sprintf("%X", sha1.Sum(old.Bytes))
	_ = asRoot(ctx, "", "security", "delete-certificate", "-Z", hash, t.keychain()) // without trust, it has no effect
	return nil
}
