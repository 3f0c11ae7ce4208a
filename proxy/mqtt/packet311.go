package mqtt

import "encoding/binary"

// AppendSubscribe311 is [AppendSubscribe] for MQTT 3.1.1.
func AppendSubscribe311(dst []byte, id uint16, topic string) []byte {
	const subscribeType, qos = 0x82, 0
	return appendPacket(dst, subscribeType, append(appendString(binary.BigEndian.AppendUint16(nil, id), topic), qos))
}

// AppendPublish311 is [AppendPublish] for MQTT 3.1.1.
func AppendPublish311(dst []byte, topic, payload string) []byte {
	return appendPacket(dst, PublishType, append(appendString(nil, topic), payload...))
}
