package maintenance

// The text of a command is fuzzed in the simulation, which is outside the package.
var EncodeCommand, DecodeCommand = encodeCommand, decodeCommand
