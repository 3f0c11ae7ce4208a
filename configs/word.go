package configs

import "reflect"

// keywordValue stands for the keyword that some keys accept in place of a number or a duration. No key has more than one keyword.
const keywordValue = -1

const (
	// Auto is the value of a number or a duration that mqedge chooses. Keys with the tag kind:"auto" can have it.
	Auto = keywordValue
	// Off is the value "off" of keys with the tag kind:"off". It does not mean the same as 0.
	Off = keywordValue
)

// autoOrOff returns "auto" or "off" if a key accepts that keyword in place of a number or a duration, or else "".
func autoOrOff(tag reflect.StructTag) string {
	if kind := tag.Get("kind"); kind == "auto" || kind == "off" {
		return kind
	}
	return ""
}
