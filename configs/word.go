package configs

import "reflect"

// wordValue stands for the word that some keys accept in place of a number or a duration. No key has more than one such word.
const wordValue = -1

const (
	// Auto is the value of a number or a duration that mqedge chooses. Keys of the kind "auto" can have it.
	Auto = wordValue
	// Off is the value "off" of keys of that kind. It does not mean the same as 0.
	Off = wordValue
)

// wordOf returns the word that a key accepts in place of a number or a duration, or "".
func wordOf(tag reflect.StructTag) string {
	if kind := tag.Get("kind"); kind == "auto" || kind == "off" {
		return kind
	}
	return ""
}
