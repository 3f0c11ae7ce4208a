package hook

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// RepairTruncated makes valid protobuf from a hook's request that was cut off because it was too large. It drops the incomplete field.
//
// Field 1 is an exception, because it describes the client or the MQTT message: its complete subfields are kept. For example, a published
// message loses its payload, but keeps the identifying fields that EMQX writes before the payload.
func RepairTruncated(truncated []byte) []byte {
	complete := completeFields(truncated)
	num, typ, tagLen := protowire.ConsumeTag(truncated[len(complete):])
	if tagLen < 0 || num != 1 || typ != protowire.BytesType {
		return complete
	}
	rest := truncated[len(complete)+tagLen:]
	_, lengthLen := protowire.ConsumeVarint(rest)
	if lengthLen < 0 {
		return complete
	}
	complete = protowire.AppendTag(slices.Clip(complete), 1, protowire.BytesType)
	return protowire.AppendBytes(complete, completeFields(rest[lengthLen:]))
}

// completeFields returns the part of a message before its first incomplete field.
func completeFields(b []byte) []byte {
	rest, ok := b, true
	for ok && len(rest) > 0 {
		fieldStart := rest
		if _, rest, ok = nextField(fieldStart); !ok {
			rest = fieldStart
		}
	}
	return b[:len(b)-len(rest)]
}
