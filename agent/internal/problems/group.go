package problems

import "github.com/cssc-ha/cssc/internal/base/advice"

type groupError struct {
	group string
	cause error
}

func (e groupError) Error() string {
	return "group " + e.group + ": " + advice.InGroup(e.group, e.cause.Error())
}
func (e groupError) Unwrap() error { return e.cause }

// InGroup words the error of a group for a client of the default group, so that the commands in it reach that group. It keeps nil.
func InGroup(group string, err error) error {
	if err == nil {
		return nil
	}

	return groupError{group, err}
}
