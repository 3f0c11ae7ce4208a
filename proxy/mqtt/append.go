package mqtt

// AppendConnack appends a CONNACK that refuses a client of the given protocol level. code is a reason code of MQTT 5.0. An older client
// gets the return code "Not authorized" for [Banned] and [NotAuthorized], and otherwise "Server unavailable". The connection must be
// closed after the CONNACK (MQTT 5.0 section 3.2.2.2).
func AppendConnack(dst []byte, level, code byte) []byte {
	switch {
	case level == Level5:
		return append(dst, connackType, 3, 0, code, 0)
	case code == Banned, code == NotAuthorized:
		return append(dst, connackType, 2, 0, returnNotAuthorized)
	}
	return append(dst, connackType, 2, 0, returnServerUnavailable)
}

// AppendConnack appends the CONNACK that refuses the client's unknown protocol level. A level above 5 gets the format of MQTT 5.0
// (section 3.1.2.2), and any other level gets the format of MQTT 3.1.1 (MQTT-3.1.2-2).
func (e *LevelError) AppendConnack(dst []byte) []byte {
	if e.Level <= Level5 {
		return append(dst, connackType, 2, 0, returnUnacceptableVersion)
	}
	return append(dst, connackType, 3, 0, unsupportedVersion, 0)
}

// AppendDisconnect appends the DISCONNECT with which a server ends the connection of a 5.0 client; earlier versions
// have none. The property length may be omitted if it is 0 (section 3.14.2.2.1), but several clients treat that as
// malformed.
func AppendDisconnect(dst []byte, code byte) []byte {
	return append(dst, DisconnectType, 2, code, 0)
}
