// Package survey asks brokers what they allow, and turns their answers into the settings that init and import write.
//
// Package doctor reaches endpoints with the same functions.
package survey
