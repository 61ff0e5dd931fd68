package planview

import (
	"slices"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/base/redact"
	"devctl/internal/clouds"
)

// secretParts leaves out the public values that a cloud stores together with secrets.
func secretParts(provider string, secrets []string) (parts []string) {
	split := clouds.Driver(provider).SecretParts
	if split == nil {
		return secrets
	}
	for _, s := range secrets {
		parts = append(parts, split(s)...)
	}
	return parts
}

// newMask returns a mask for the secrets in a stack's state.
func newMask(secrets []string) redact.Mask {
	var m redact.Mask
	for _, s := range secrets {
		config, err := diff.Parse(s, nil)
		if err != nil {
			m.AddKey(s)
			continue
		}
		// In a configuration, the contents of files and attributes such as headers and URL queries are secret. The
		// paths of URLs are not, because units contain them too. The identities and the addresses of the main nodes are
		// public.
		for _, part := range config.Parts {
			if part.Name != api.NodeEnvFile && part.Name != api.ClusterEnvFile {
				m.AddKey(part.Text)
			}
			for _, attribute := range part.Attributes {
				if attribute.Secret {
					m.AddKey(attribute.Value)
				}
			}
		}
	}
	return m
}

// maskOf returns a mask for all secrets that a plan could show.
func maskOf(in Input) redact.Mask {
	if in.Deployment == nil {
		return newMask(secretParts(in.Provider, in.Secrets))
	}
	m := newMask(secretParts(in.Provider, slices.Concat(in.Secrets, in.Deployment.Secrets)))
	m.Add(in.Deployment.SecretTexts...)
	return m
}

// mask removes every secret from all texts of the plan.
func (p *Plan) mask(m redact.Mask) {
	maskAll(m, p.Unknowns)
	maskAll(m, p.Refusals)
	for i := range p.Risks {
		p.Risks[i].Text = m.Text(p.Risks[i].Text)
		p.Risks[i].Keep = m.Text(p.Risks[i].Keep)
	}

	maskKeys(m, p.Spec)
	for _, s := range p.Services {
		maskKeys(m, s.Changes)
	}

	for i := range p.Changes {
		c := &p.Changes[i]
		c.extent = m.Text(c.extent)
		for j := range c.Diff {
			c.Diff[j].Old = m.Text(c.Diff[j].Old)
			c.Diff[j].New = m.Text(c.Diff[j].New)
		}
	}

	for i := range p.Groups {
		g := &p.Groups[i]
		g.Why = m.Text(g.Why)
		maskAll(m, g.Steps)
		for _, c := range g.Configs {
			for j := range c.Parts {
				c.Parts[j].mask(m)
			}
		}
	}
}

func maskAll(m redact.Mask, texts []string) {
	for i, text := range texts {
		texts[i] = m.Text(text)
	}
}

func maskKeys(m redact.Mask, changes []KeyChange) {
	for i, c := range changes {
		changes[i] = KeyChange{Key: m.Text(c.Key), Old: m.Text(c.Old), New: m.Text(c.New)}
	}
}

func (p *Part) mask(m redact.Mask) {
	// Diff contains the difference.
	p.Before = ""
	p.After = ""

	p.Name = m.Text(p.Name)
	for i := range p.Attributes {
		a := &p.Attributes[i]
		a.Name = m.Text(a.Name)
		a.Old = m.Text(a.Old)
		a.New = m.Text(a.New)
	}
	for i, line := range p.Diff {
		if line[0] != '@' {
			p.Diff[i] = line[:1] + m.Text(line[1:])
		}
	}
}
