package status

// Reword replaces each message for the operator with the result of reword. Names that clients have
// chosen stay as they are. It modifies the report's slices, so the caller must own them.
func (r *Report) Reword(reword func(string) string) {
	messages := []*string{
		&r.RolledBack, &r.Stopped, &r.ExpiryPaused, &r.ScanStopped, &r.CountStopped, &r.Blocked, &r.Journal.Stopped,
	}
	for i := range r.Warnings {
		messages = append(messages, &r.Warnings[i])
	}
	for i := range r.API.Services {
		messages = append(messages, &r.API.Services[i].Problem)
	}

	for i := range r.Checks {
		check := &r.Checks[i]
		messages = append(messages, &check.Detail)
		for k := range check.Reasons {
			messages = append(messages, &check.Reasons[k])
		}
	}

	for _, message := range messages {
		*message = reword(*message)
	}
}
