package probe

import "errors"

// RefusesCredentials reports whether an error of [Login.Open] is a CONNACK that refuses the user name or password. It is false for the
// other refusals, such as that of a node which is full, busy or evacuating.
func RefusesCredentials(err error) bool {
	refusal, isConnack := errors.AsType[loginRefused](err)
	return isConnack && refusal.challengeResult() == ChallengeRefused
}
